#include <algorithm>
#include <map>

#include "cli/findings/fates.hpp"
#include "cli/findings/waiting.hpp"
#include "cli/oncall/history.hpp"
#include "cli/screens/web/values.hpp"
#include "core/utf8.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::size_t problems_shown_max = 200;

std::string problem_link(const findings::Finding& problem) {
  if (problem.kind == "dispatch") {
    if (problem.count == 1) return link_to("/dispatch", {{"attempt", problem.id}});
    return link_to("/dispatches", {{"action", problem.attempts.action.value_or("")},
                                   {"cause", problem.attempts.cause.value_or("")}});
  }
  if (problem.count > 1 && problem.check == "delayed")
    return link_to("/jobs", {{"kind", problem.kind}, {"state", delayed_state}});
  if (problem.count == 1 || problem.state.empty()) return job_link(problem.kind, problem.id);
  const std::string search(problem.host.empty() ? cut_text(problem.text, 255) : "");
  return link_to(
      "/jobs",
      {{"kind", problem.kind}, {"state", problem.state}, {"host", problem.host}, {"q", search}});
}

Values problem_values(findings::Finding problem, const std::string& dsn) {
  // The finding's command decides all its attempts at once. An attempt's own page decides one.
  if (problem.attempts.cause && problem.remedy) {
    problem.remedy.reset();
    problem.fix = "check each attempt outside ql3, and record what you found on its page";
    if (problem.attempts.cause == "left_running")
      problem.fix = "wait until the program has ended; then " + problem.fix;
  }
  std::string state =
      oncall::plain_state(problem.status_name(), problem.attempts.cause == "abandoned");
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
  return is_unlisted ? "./workers" : link_to("/jobs", {{"kind", kind}, {"state", state}});
}

Values kind_values(const std::string& kind, const oncall::KindCounts& counts) {
  ValueList cells;
  for (const char* const state : oncall::job_states) {
    const bool has_jobs = counts.jobs.at(state) > 0 && !counts.unreadable;
    cells.emplace_back(Values{{"state", state},
                              {"count", counts.count_text(state)},
                              {"link", has_jobs ? Value(count_link(kind, state, counts)) : false}});
  }
  const std::string fates = findings::fates_text(counts.last_week);
  return {{"kind", kind},
          {"fates", fates.empty() ? false : Value(fates)},
          {"counts", cells},
          {"waiting", counts.waiting ? Value(findings::waiting_text(*counts.waiting)) : false},
          {"paused", counts.paused.has_value()},
          {"checked", counts.oldest_check ? "seen alive " + oncall::ago(counts.oldest_check) : ""}};
}

bool is_healthy_queue(const findings::Report& report, const std::string& kind,
                      const oncall::KindCounts& counts) {
  const auto is_trouble = [&](const findings::Finding& each) {
    return each.kind == kind && (each.needs_attention() || !each.id.empty() ||
                                 each.severity == findings::Severity::fail);
  };
  return !counts.paused && !counts.unreadable && !counts.capped &&
         std::ranges::none_of(report.findings, is_trouble);
}

// With a queue for each tenant, the healthy ones would bury the others.
void add_kinds(const findings::Report& report, bool shows_each, Values& values) {
  constexpr std::size_t cards_max = 10;
  constexpr std::size_t oldest_shown_max = 20;
  const bool summarizes = !shows_each && report.overview.kinds.size() > cards_max;
  ValueList kinds;
  std::int64_t healthy = 0;
  std::map<std::string, std::int64_t> totals;
  std::vector<oncall::Job> jobs;
  for (const auto& [kind, counts] : report.overview.kinds) {
    jobs.insert(jobs.end(), counts.oldest.begin(), counts.oldest.end());
    if (!summarizes || !is_healthy_queue(report, kind, counts)) {
      kinds.emplace_back(kind_values(kind, counts));
      continue;
    }
    ++healthy;
    for (const auto& [state, count] : counts.jobs) totals[state] += count;
  }
  if (summarizes) {
    std::ranges::stable_sort(jobs, std::ranges::greater(), &oncall::Job::age);
    jobs.resize(std::min(jobs.size(), oldest_shown_max));
  }
  ValueList oldest;
  for (const oncall::Job& job : jobs) oldest.emplace_back(values_of(job));
  ValueList cells;
  for (const char* const state : oncall::job_states) {
    const Value link = totals[state] > 0 ? Value(link_to("/jobs", {{"state", state}})) : false;
    cells.emplace_back(
        Values{{"state", state}, {"count", std::to_string(totals[state])}, {"link", link}});
  }
  values.insert({{"kinds", kinds},
                 {"has_kinds", !report.overview.kinds.empty()},
                 {"healthy", healthy > 0 ? Value(oncall::counted(healthy, "queue")) : false},
                 {"healthy_counts", cells},
                 {"oldest", oldest},
                 {"has_oldest", !oldest.empty()}});
}

void add_latest_recoveries(stores::JobStores& stores, Values& values) {
  constexpr std::size_t recoveries_shown = 8;
  ValueList requeues;
  ValueList failures;
  const std::vector<std::string> kinds = stores.kinds();
  for (const oncall::Recovery& each : oncall::latest_recoveries(stores.all(), recoveries_shown)) {
    // The history outlives a detach, but the page of a job does not.
    const bool has_page = std::ranges::count(kinds, each.kind) > 0;
    (each.has_failed ? failures : requeues)
        .emplace_back(Values{{"name", each.kind + " " + each.id},
                             {"link", has_page ? Value(job_link(each.kind, each.id)) : false},
                             {"reason", each.brief_cause},
                             {"when", oncall::ago(each.age)}});
  }
  const bool sees_history =
      !stores.all().empty() && std::ranges::all_of(stores.all(), &oncall::JobStore::can_read_logs);
  values.emplace("no_requeues",
                 sees_history ? "None in recent history." : "This login cannot read the history.");
  values.insert(
      {{"requeues", requeues}, {"failures", failures}, {"has_failures", !failures.empty()}});
}

}  // namespace

Page overview_screen(const Visit& visit) {
  const findings::Report report = visit.examiner.examine(visit.stores.control());
  const oncall::Overview& overview = report.overview;
  ValueList notes(overview.notes.begin(), overview.notes.end());
  ValueList banners;
  ValueList problems;
  ValueList others;
  const std::vector<std::string> unread = report.unread_kinds();
  const bool sees_nothing = overview.kinds.empty() && !overview.sees_dispatches;
  std::vector<findings::Finding> all =
      findings::condensed(findings::with_workers_grouped(report.findings));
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
    // The finding on dispatches names the profile that such a login lacks.
    if (sees_nothing && each.check == "unreadable" && each.kind.empty() && each.is_advisory)
      continue;
    if (each.check == "halted" && !overview.halts.empty()) continue;  // The page lists those.
    const bool is_urgent = each.needs_attention() || std::ranges::count(unread, each.kind) > 0 ||
                           (each.kind == "dispatch" && !overview.sees_dispatches);
    ValueList& list = each.id.empty() ? banners : problems;
    (is_urgent ? list : others).emplace_back(problem_values(each, visit.dsn));
  }
  Values values = {{"banners", banners},
                   {"problems", problems},
                   {"clear", report.is_all_clear()},
                   {"findings", others},
                   {"assumptions", findings::assumptions_text(report.findings)},
                   {"has_findings", !others.empty()},
                   {"notes", notes},
                   {"halts", values_of(overview.halts, visit.dsn)}};
  add_kinds(report, visit.fields.find("all").has_value(), values);
  add_latest_recoveries(visit.stores, values);
  return {"overview", report.headline(), std::move(values)};
}

}  // namespace ql3::cli::web
