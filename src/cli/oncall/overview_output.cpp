#include "cli/oncall/overview_output.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/output.hpp"

namespace ql3::cli::oncall {

void print_counts(const Overview& overview) {
  fmt::print("{:<16}", "kind");
  for (const char* const state : job_states) fmt::print(" {:>9}", state);
  fmt::print("  seen alive\n");
  for (const auto& [kind, counts] : overview.kinds) {
    fmt::print("{:<16}", kind);
    for (const char* const state : job_states) fmt::print(" {:>9}", counts.count_text(state));
    fmt::print("  {}{}{}\n", counts.oldest_check ? ago(counts.oldest_check) : "-",
               counts.unreadable ? "  unreadable (blind)" : "", counts.paused ? "  paused" : "");
  }
  for (const std::string& note : overview.notes) fmt::print("{}\n", note);
}

void print_job_problems(const Overview& overview, const std::string& dsn) {
  constexpr int groups_shown = 6;
  int groups = 0;
  for (const Problem& problem : overview.problems) {
    if (problem.kind == "dispatch") continue;
    if (problem.scope == Problem::Scope::jobs && ++groups > groups_shown) continue;
    fmt::print("{}{}: {}\n    next: {}\n", printable(problem.title),
               problem.check_age ? ", checked " + ago(problem.check_age) : "",
               printable(problem.reason), command_line(problem.next, dsn));
  }
  if (groups > groups_shown) {
    fmt::print("{} of jobs: see ql3 top or ql3 status --json\n",
               counted(groups - groups_shown, "more group"));
  }
}

void add_overview(nlohmann::ordered_json& json, const Overview& overview) {
  using Json = nlohmann::ordered_json;
  const auto seconds = [](Seconds age) { return age ? Json(*age) : Json(); };
  json["jobs"] = Json::array();
  for (const auto& [kind, counts] : overview.kinds) {
    Json one = {{"kind", kind},
                {"supervised", counts.supervised},
                {"capped", counts.capped},
                {"check_age_seconds", seconds(counts.oldest_check)},
                {"untagged", counts.tagged > 0 ? counts.untagged : 0}};
    for (const auto& [state, jobs] : counts.jobs)
      one[state] = counts.unreadable ? Json() : Json(jobs);
    json["jobs"].push_back(std::move(one));
  }
  json["attention"] = Json::array();
  for (const Problem& problem : overview.problems) {
    json["attention"].push_back({{"kind", problem.kind},
                                 {"state", problem.state},
                                 {"count", problem.count},
                                 {"host", problem.host},
                                 {"id", problem.id},
                                 {"reason", problem.reason},
                                 {"check_age_seconds", seconds(problem.check_age)}});
  }
  json["attention_capped"] = overview.more_problems;
}

}  // namespace ql3::cli::oncall
