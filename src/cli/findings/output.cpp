#include "cli/findings/output.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/findings/fates.hpp"
#include "cli/findings/waiting.hpp"
#include "cli/oncall/job_details.hpp"
#include "cli/base/output.hpp"

namespace ql3::cli::findings {

namespace {

Json findings_json(const std::vector<Finding>& findings) {
  Json all = Json::array();
  for (const Finding& each : findings) {
    all.push_back({{"kind", each.kind},
                   {"state", each.status_name()},
                   {"count", each.count},
                   {"host", each.host},
                   {"id", each.id},
                   {"reason", each.text},
                   {"reason_code", or_null(each.reason_code)},
                   {"check", each.check},
                   {"subject", each.subject},
                   {"check_age_seconds", or_null(each.check_age)},
                   {"silent_seconds", or_null(each.silent_for)}});
  }
  return all;
}

}  // namespace

std::string with_fix(const std::string& cause, const std::string& fix) {
  constexpr std::size_t line_width_max = 100;
  if (fix.empty()) return cause;
  return cause + (cause.size() + fix.size() < line_width_max ? ": " : "\n      fix: ") + fix;
}

void print_counts(const oncall::Overview& overview) {
  fmt::print("{:<16}", "kind");
  for (const char* const state : oncall::job_states) fmt::print(" {:>9}", state);
  fmt::print("  seen alive\n");
  for (const auto& [kind, counts] : overview.kinds) {
    fmt::print("{:<16}", kind);
    for (const char* const state : oncall::job_states)
      fmt::print(" {:>9}", counts.count_text(state));
    fmt::print("  {}{}{}\n", counts.oldest_check ? oncall::ago(counts.oldest_check) : "-",
               counts.unreadable ? "  unreadable (blind)" : "", counts.paused ? "  paused" : "");
  }
  for (const auto& [kind, counts] : overview.kinds) {
    if (!counts.waiting || counts.waiting->jobs == 0) continue;
    fmt::print("{}: {}\n", kind, waiting_text(*counts.waiting));
  }
  for (const auto& [kind, counts] : overview.kinds) {
    const std::string fates = fates_text(counts.last_week);
    if (!fates.empty()) fmt::print("{}: in {}\n", kind, fates);
  }
  for (const std::string& note : overview.notes) fmt::print("{}\n", note);
}

void print_attention(const Report& report, const std::string& dsn) {
  constexpr int groups_shown = 6;
  int groups = 0;
  for (const Finding& each : condensed(report.attention())) {
    if (each.check == "halted") continue;  // ql3 status has a table of the halts
    // Many groups of jobs must not push out the other findings.
    const bool is_job_group =
        each.kind != "dispatch" && std::ranges::count(oncall::job_states, each.state) > 0;
    if (is_job_group && ++groups > groups_shown) continue;
    fmt::print("{}{}{}: {}\n", printable(each.heading()),
               each.example.empty() ? "" : ", " + printable(each.example),
               each.check_age ? ", checked " + oncall::ago(each.check_age) : "",
               printable(each.text));
    if (!each.advice.empty()) fmt::print("    note: {}\n", printable(each.advice));
    if (each.remedy) {
      fmt::print("    {}: {}\n", printable(each.fix), command_line(*each.remedy, dsn));
    } else if (!each.fix.empty()) {
      fmt::print("    fix: {}\n", printable(each.fix));
    }
    if (each.next) fmt::print("    next: {}\n", command_line(*each.next, dsn));
  }
  if (groups > groups_shown) {
    fmt::print("{} of jobs: see ql3 top or ql3 status --json\n",
               oncall::counted(groups - groups_shown, "more group"));
  }
  for (const Finding& each : condensed(report.warnings())) {
    const std::string cause = fmt::format("warning: {}: {}", each.heading(), each.text);
    fmt::print("{}\n", with_fix(printable(cause), printable_command(each.full_fix(dsn))));
  }
}

void print_oldest_jobs(const oncall::Overview& overview, const std::string& dsn) {
  constexpr std::int64_t long_job_seconds = 60;
  for (const auto& [kind, counts] : overview.kinds) {
    std::optional<oncall::Suggestion> stop;
    bool has_title = false;
    for (const oncall::Job& job : counts.oldest) {
      // The others are among the problems.
      if (job.state != "alive" && job.state != "unchecked") continue;
      if (!std::exchange(has_title, true)) fmt::print("oldest running jobs of kind {}\n", kind);
      fmt::print("  {:>11}  {:<9}  {}, {}\n", age_text(job), job.state, printable(name_of(job)),
                 printable(job.worker.brief()));
      if (!stop && !counts.paused && job.age >= long_job_seconds) stop = stop_suggestion(job);
    }
    if (stop) fmt::print("    if it is stuck: {}\n", command_line(*stop, dsn));
  }
}

Json jobs_json(const std::vector<oncall::Job>& jobs) {
  Json all = Json::array();
  for (const oncall::Job& job : jobs) {
    all.push_back({{"id", job.id},
                   {"type", or_null(job.type)},
                   {"state", job.state},
                   {"age_seconds", job.may_be_older ? Json() : or_null(job.age)},
                   {"worker", job.worker.name},
                   {"queue_worker", or_null(job.own_worker)},
                   {"heartbeat_age_seconds", or_null(job.heartbeat_age)}});
  }
  return all;
}

void add_report(Json& json, const Report& report) {
  const oncall::Overview& overview = report.overview;
  json["jobs"] = Json::array();
  for (const auto& [kind, counts] : overview.kinds) {
    Json one = {
        {"kind", kind},
        {"supervised", counts.supervised},
        {"capped", counts.capped},
        {"check_age_seconds", or_null(counts.oldest_check)},
        {"untagged", counts.tagged > 0 ? counts.untagged : 0},
        {"oldest_age_seconds", or_null(counts.oldest_age())},
        {"oldest", jobs_json(counts.oldest)},
        {"waiting", counts.waiting ? Json(counts.waiting->jobs) : Json()},
        {"oldest_wait_seconds", counts.waiting ? Json(counts.waiting->oldest_wait) : Json()}};
    for (const auto& [state, jobs] : counts.jobs)
      one[state] = counts.unreadable ? Json() : Json(jobs);
    one["last_week"] = nullptr;
    if (const std::optional<oncall::Fates> week = counts.last_week) {
      one["last_week"] = {{"requeued", week->requeued},
                          {"failed", week->failed},
                          {"not_recorded", week->unrecorded}};
      if (week->period) one["last_week"]["covered_seconds"] = *week->period;
    }
    json["jobs"].push_back(std::move(one));
  }
  json["attention"] = findings_json(report.attention());
  json["warnings"] = findings_json(report.warnings());
  json["attention_capped"] = overview.is_partial;
  json["postponed"] = Json::array();
  for (const Finding& each : report.findings) {
    for (const oncall::PostponedJob& job : each.postponed)
      json["postponed"].push_back(
          {{"kind", each.kind}, {"id", job.id}, {"start_at", job.start_at}});
  }
}

}  // namespace ql3::cli::findings
