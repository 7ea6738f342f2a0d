#include <algorithm>

#include "cli/findings/waiting.hpp"
#include "cli/oncall/unmirrored.hpp"
#include "cli/web/values.hpp"
#include "core/utf8.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::size_t problems_shown_max = 200;

std::string problem_link(const findings::Finding& problem) {
  if (problem.kind == "dispatch") return link_to("/dispatch", {{"attempt", problem.id}});
  if (problem.count == 1 || problem.state.empty()) return job_link(problem.kind, problem.id);
  const std::string search(problem.host.empty() ? cut_text(problem.text, 255) : "");
  return link_to(
      "/jobs",
      {{"kind", problem.kind}, {"state", problem.state}, {"host", problem.host}, {"q", search}});
}

Values problem_values(const findings::Finding& problem, const std::string& dsn) {
  std::string state = problem.status_name();
  std::ranges::replace(state, '_', ' ');
  return {{"title", problem.heading()},
          {"state", state},
          {"level", name_of(problem.severity)},
          {"reason", problem.text},
          {"example", problem.example},
          {"advice", problem.advice},
          {"link", problem_link(problem)},
          {"fix", problem.full_fix(dsn).empty() ? false : Value(problem.full_fix(dsn))},
          {"purpose", problem.fix.empty() ? false : Value(problem.fix)},
          {"remedy", problem.remedy ? Value(command_line(*problem.remedy, dsn)) : false},
          {"checked", problem.check_age ? "checked " + oncall::ago(problem.check_age) : ""}};
}

// Without a current check, the jobs that ql3 watch does not mirror are listed only by worker.
std::string count_link(const std::string& kind, const std::string& state,
                       const oncall::KindCounts& counts) {
  const bool is_unlisted =
      counts.unmirrored > 0 && state == "unchecked" && counts.jobs.at("alive") == 0;
  return is_unlisted ? "/workers" : link_to("/jobs", {{"kind", kind}, {"state", state}});
}

Values kind_values(const std::string& kind, const oncall::KindCounts& counts) {
  ValueList cells;
  for (const char* const state : oncall::job_states) {
    const bool has_jobs = counts.jobs.at(state) > 0 && !counts.unreadable;
    cells.emplace_back(Values{{"state", state},
                              {"count", counts.count_text(state)},
                              {"link", has_jobs ? Value(count_link(kind, state, counts)) : false}});
  }
  return {{"kind", kind},
          {"counts", cells},
          {"waiting", counts.waiting ? Value(findings::waiting_text(*counts.waiting)) : false},
          {"paused", counts.paused.has_value()},
          {"checked", counts.oldest_check ? "seen alive " + oncall::ago(counts.oldest_check) : ""}};
}

// Only recent history is read, so the cost does not grow with it.
void add_latest_recoveries(Connection& connection, Values& values) {
  const std::string statement =
      "SELECT kind, id, coalesce(evidence ->> 'summary'::text, note, 'by ' || owner), " +
      oncall::age_of("judged_at") + " FROM (SELECT * FROM " + oncall::history_of(connection) +
      " LIMIT 10000) AS recent WHERE result = 'concluded' AND kind <> 'dispatch' LIMIT 8";
  ValueList requeues;
  ValueList failures;
  std::set<std::string> seen;
  for (const oncall::Row& row : oncall::fetch(connection, statement)) {
    const std::string name = row[0] + " " + row[1];
    const bool is_latest = seen.insert(name).second;
    (is_latest && oncall::queue_facts()->was_failed(row[0], row[1]) ? failures : requeues)
        .emplace_back(Values{{"name", name},
                             {"link", job_link(row[0], row[1])},
                             {"reason", row[2]},
                             {"when", oncall::ago(row.age(3))}});
  }
  values.insert(
      {{"requeues", requeues}, {"failures", failures}, {"has_failures", !failures.empty()}});
}

}  // namespace

Page overview_screen(const Visit& visit) {
  const findings::Report report = visit.examiner.examine(&visit.connection);
  const oncall::Overview& overview = report.overview;
  ValueList notes(overview.notes.begin(), overview.notes.end());
  ValueList banners;
  ValueList problems;
  ValueList others;
  bool is_clear = true;
  std::vector<findings::Finding> all = findings::condensed(report.findings);
  std::ranges::stable_sort(all, std::ranges::greater(), [](const findings::Finding& each) {
    return each.needs_attention() ? findings::Severity::fail : each.severity;
  });
  for (const findings::Finding& each : all) {
    if (banners.size() + problems.size() + others.size() == problems_shown_max) {
      notes.emplace_back("The list of problems is capped; ql3 status --json has the rest.");
      break;
    }
    // The page has its own count of waiting jobs, and a database may serve only dispatches.
    if (each.check == "no_queue" || (each.check == "waiting" && each.fix.empty())) continue;
    is_clear &= !each.needs_attention() &&
                (each.severity != findings::Severity::fail || each.check == "unreadable");
    ValueList& list = each.id.empty() ? banners : problems;
    (each.needs_attention() ? list : others).emplace_back(problem_values(each, visit.dsn));
  }
  ValueList kinds;
  ValueList oldest;
  for (const auto& [kind, counts] : overview.kinds) {
    kinds.emplace_back(kind_values(kind, counts));
    for (const oncall::Job& job : counts.oldest) oldest.emplace_back(values_of(job));
  }
  Values values = {{"banners", banners},
                   {"problems", problems},
                   {"clear", is_clear},
                   {"findings", others},
                   {"has_findings", !others.empty()},
                   {"kinds", kinds},
                   {"oldest", oldest},
                   {"has_oldest", !oldest.empty()},
                   {"notes", notes},
                   {"sees_dispatches", overview.sees_dispatches}};
  add_latest_recoveries(visit.connection, values);
  return {"overview", report.headline(), std::move(values)};
}

}  // namespace ql3::cli::web
