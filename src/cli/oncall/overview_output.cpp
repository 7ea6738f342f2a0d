#include "cli/oncall/overview_output.hpp"

#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/job_details.hpp"
#include "cli/oncall/waiting_text.hpp"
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
  for (const auto& [kind, counts] : overview.kinds) {
    if (!counts.waiting || counts.waiting->jobs == 0) continue;
    fmt::print("{}: {}\n", kind, waiting_text(*counts.waiting));
  }
  for (const std::string& note : overview.notes) fmt::print("{}\n", note);
}

void print_job_problems(const Overview& overview, const std::string& dsn) {
  constexpr int groups_shown = 6;
  int groups = 0;
  for (const Problem& problem : overview.problems) {
    if (problem.kind == "dispatch") continue;
    // A kind has at most one crash loop and one long job, which many groups must not push out.
    const bool is_group = problem.scope == Problem::Scope::jobs && problem.state != "crash_loop" &&
                          problem.state != "long_running";
    if (is_group && ++groups > groups_shown) continue;
    fmt::print("{}{}{}: {}\n", printable(problem.title),
               problem.example.empty() ? "" : ", " + printable(problem.example),
               problem.check_age ? ", checked " + ago(problem.check_age) : "",
               printable(problem.reason));
    if (!problem.advice.empty()) fmt::print("    note: {}\n", printable(problem.advice));
    if (problem.remedy) {
      fmt::print("    {}: {}\n", printable(problem.remedy->purpose),
                 command_line(*problem.remedy, dsn));
    }
    fmt::print("    next: {}\n", command_line(problem.next, dsn));
  }
  if (groups > groups_shown) {
    fmt::print("{} of jobs: see ql3 top or ql3 status --json\n",
               counted(groups - groups_shown, "more group"));
  }
}

void print_oldest_jobs(const Overview& overview, const std::string& dsn) {
  constexpr std::int64_t long_job_seconds = 60;
  for (const auto& [kind, counts] : overview.kinds) {
    std::optional<Suggestion> stop;
    bool has_title = false;
    for (const Job& job : counts.oldest) {
      // The others are among the problems.
      if (job.state != "alive" && job.state != "unchecked") continue;
      if (!std::exchange(has_title, true)) fmt::print("oldest running jobs of kind {}\n", kind);
      fmt::print("  {:>11}  {:<9}  {}, worker {}\n", age_text(job), job.state,
                 printable(name_of(job)), printable(job.worker.text()));
      if (!stop && job.age >= long_job_seconds) stop = stop_suggestion(job);
    }
    if (stop) fmt::print("    if it is stuck: {}\n", command_line(*stop, dsn));
  }
}

nlohmann::ordered_json jobs_json(const std::vector<Job>& jobs) {
  using Json = nlohmann::ordered_json;
  Json all = Json::array();
  for (const Job& job : jobs) {
    all.push_back(
        {{"id", job.id},
         {"type", job.type.empty() ? Json() : Json(job.type)},
         {"state", job.state},
         {"age_seconds", job.age && !job.may_be_older ? Json(*job.age) : Json()},
         {"worker", job.worker.name},
         {"queue_worker", job.own_worker.empty() ? Json() : Json(job.own_worker)},
         {"heartbeat_age_seconds", job.heartbeat_age ? Json(*job.heartbeat_age) : Json()}});
  }
  return all;
}

void add_overview(nlohmann::ordered_json& json, const Overview& overview) {
  using Json = nlohmann::ordered_json;
  const auto seconds = [](Seconds age) { return age ? Json(*age) : Json(); };
  json["jobs"] = Json::array();
  for (const auto& [kind, counts] : overview.kinds) {
    Json one = {
        {"kind", kind},
        {"supervised", counts.supervised},
        {"capped", counts.capped},
        {"check_age_seconds", seconds(counts.oldest_check)},
        {"untagged", counts.tagged > 0 ? counts.untagged : 0},
        {"oldest_age_seconds", seconds(counts.oldest_age())},
        {"oldest", jobs_json(counts.oldest)},
        {"waiting", counts.waiting ? Json(counts.waiting->jobs) : Json()},
        {"oldest_wait_seconds", counts.waiting ? Json(counts.waiting->oldest_wait) : Json()}};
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
                                 {"check_age_seconds", seconds(problem.check_age)},
                                 {"silent_seconds", seconds(problem.silent_for)}});
  }
  json["attention_capped"] = overview.more_problems;
}

}  // namespace ql3::cli::oncall
