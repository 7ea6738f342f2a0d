#include "cli/oncall/overview.hpp"
#include "cli/oncall/waiting_text.hpp"
#include "cli/web/values.hpp"
#include "core/utf8.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::size_t problems_shown_max = 200;

std::string problem_link(const oncall::Problem& problem) {
  if (problem.kind == "dispatch") return link_to("/dispatch", {{"attempt", problem.id}});
  if (problem.count == 1 || problem.state == "crash_loop")
    return job_link(problem.kind, problem.id);
  const std::string search(problem.host.empty() ? cut_text(problem.reason, 255) : "");
  return link_to(
      "/jobs",
      {{"kind", problem.kind}, {"state", problem.state}, {"host", problem.host}, {"q", search}});
}

Values problem_values(const oncall::Problem& problem, const std::string& dsn) {
  return {{"title", problem.title},
          {"state", problem.state == "crash_loop" ? "crash loop" : problem.state},
          {"reason", problem.reason},
          {"example", problem.example},
          {"advice", problem.advice},
          {"link", problem_link(problem)},
          {"command", command_line(problem.next, dsn)},
          {"has_remedy", problem.remedy.has_value()},
          {"purpose", problem.remedy ? problem.remedy->purpose : ""},
          {"remedy", problem.remedy ? command_line(*problem.remedy, dsn) : ""},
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
    cells.emplace_back(Values{{"state", state},
                              {"count", counts.count_text(state)},
                              {"has_link", counts.jobs.at(state) > 0 && !counts.unreadable},
                              {"link", count_link(kind, state, counts)}});
  }
  return {{"kind", kind},
          {"counts", cells},
          {"waiting", counts.waiting ? oncall::waiting_text(*counts.waiting) : ""},
          {"has_waiting", counts.waiting.has_value()},
          {"paused", counts.paused},
          {"checked", counts.oldest_check ? "seen alive " + oncall::ago(counts.oldest_check) : ""}};
}

// Only recent history is read, so the cost does not grow with it.
ValueList latest_requeues(Connection& connection) {
  const std::string statement =
      "SELECT kind, id, coalesce(evidence ->> 'summary'::text, note, 'by ' || owner), " +
      oncall::age_of("judged_at") +
      " FROM (SELECT * FROM ql3.history LIMIT 10000) AS recent"
      " WHERE result = 'concluded' AND kind <> 'dispatch' LIMIT 8";
  ValueList requeues;
  for (const oncall::Row& row : oncall::fetch(connection, statement)) {
    requeues.emplace_back(Values{{"name", row[0] + " " + row[1]},
                                 {"link", job_link(row[0], row[1])},
                                 {"reason", row[2]},
                                 {"when", oncall::ago(row.age(3))}});
  }
  return requeues;
}

}  // namespace

Page overview_screen(const Visit& visit) {
  const oncall::Overview overview =
      oncall::read_overview(visit.connection, {.counts_waiting = true});
  ValueList notes(overview.notes.begin(), overview.notes.end());
  ValueList banners;
  ValueList problems;
  for (const oncall::Problem& problem : overview.problems) {
    if (problems.size() == problems_shown_max) {
      notes.emplace_back("The list of problems is capped; ql3 status --json has the rest.");
      break;
    }
    ValueList& list = problem.scope == oncall::Problem::Scope::system ? banners : problems;
    list.emplace_back(problem_values(problem, visit.dsn));
  }
  ValueList kinds;
  ValueList oldest;
  for (const auto& [kind, counts] : overview.kinds) {
    kinds.emplace_back(kind_values(kind, counts));
    for (const oncall::Job& job : counts.oldest) oldest.emplace_back(values_of(job));
  }
  return {"overview",
          overview.headline(),
          {{"banners", banners},
           {"problems", problems},
           {"clear", overview.problems.empty()},
           {"kinds", kinds},
           {"oldest", oldest},
           {"has_oldest", !oldest.empty()},
           {"notes", notes},
           {"sees_dispatches", overview.sees_dispatches},
           {"requeues", latest_requeues(visit.connection)}}};
}

}  // namespace ql3::cli::web
