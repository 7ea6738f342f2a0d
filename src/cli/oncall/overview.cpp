#include "cli/oncall/overview.hpp"

#include <algorithm>
#include <tuple>

#include <fmt/format.h>

#include "cli/control/routing.hpp"
#include "cli/oncall/crash_loops.hpp"
#include "cli/oncall/dispatches.hpp"
#include "cli/oncall/job_details.hpp"
#include "cli/oncall/queue_facts.hpp"
#include "cli/oncall/silent_workers.hpp"
#include "cli/oncall/unmirrored.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr std::size_t undecided_dispatches_max = 100;

// Jobs that need attention, by kind, state, host and reason.
using JobProblems = std::map<std::array<std::string, 4>, Problem>;

// clang-format off
enum JobGroupColumn { group_kind, group_state, group_jobs, group_worker, group_reason, group_age,
                      group_id, group_supervised, group_paused, group_unreadable, group_capped,
                      group_now };
// clang-format on

void describe_kind(Overview& overview, const Row& row) {
  const std::string kind = row[group_kind];
  KindCounts& counts = overview.kinds[kind];
  for (const char* const state : job_states) counts.jobs.try_emplace(state, 0);
  counts.supervised = row.flag(group_supervised);
  counts.paused = row.has(group_paused);
  counts.unreadable = row.has(group_unreadable);
  counts.capped = row.flag(group_capped);
  const auto report = [&](const char* state, const char* title, const std::string& reason,
                          const Suggestion& next) {
    overview.problems.push_back({Problem::Scope::system, kind, state, title + kind, reason, next});
  };
  if (!counts.supervised) {
    report("unsupervised",
           watch::is_routed() ? "No watcher is running for " : "No supervisor is running for ",
           "jobs of dead workers are not requeued",
           {{}, watch::is_routed() ? "watch" : "supervise", {}, {"--help"}});
  }
  if (counts.paused) {
    report("paused", "Recovery is paused for ", row[group_paused],
           {{}, "resume", {kind}, {"--reason", "the pause is over"}});
  }
  if (counts.unreadable) {
    report("unreadable", "Cannot read the source of ", row[group_unreadable], {{}, "ready", {}});
  }
}

void count_job_group(KindCounts& counts, JobProblems& problems, const Row& row) {
  const std::string kind = row[group_kind];
  const std::string state = row[group_state];
  const WorkerLabel worker = label_worker(row[group_worker]);
  const std::int64_t jobs = row.number(group_jobs);
  counts.jobs[state] += jobs;
  (worker.tagged ? counts.tagged : counts.untagged) += jobs;
  if (state == "alive") counts.oldest_check = std::max(counts.oldest_check, row.age(group_age));
  if (state == "alive" || state == "unchecked") return;
  // A lost host is one problem, although the reasons name each of its workers.
  const std::string host = state == "parked" ? "" : worker.host;
  const Problem first{Problem::Scope::jobs,
                      kind,
                      state,
                      {},
                      row[group_reason],
                      {{}, "explain", {kind, row[group_id]}},
                      row[group_id],
                      host,
                      0};
  Problem& problem =
      problems.try_emplace({kind, state, host, host.empty() ? first.reason : ""}, first)
          .first->second;
  problem.count += jobs;
  problem.check_age = std::max(problem.check_age, row.age(group_age));
  note_silent_worker(problem, worker, row[group_reason], row.number(group_now));
  if (worker.facts.incarnation_state == "child_missing" && !problem.remedy) {
    problem.remedy = {"to recover the job",
                      "requeue",
                      {kind, row[group_id]},
                      {"--stop-worker", "--reason", "its process has ended"}};
  }
}

void read_job_groups(Connection& connection, Overview& overview) {
  const std::string statement = fmt::format(
      "SELECT kind, state, pg_catalog.sum(jobs), worker, reason, {}, pg_catalog.min(example_id),"
      " supervised, paused, unreadable, capped,"
      " EXTRACT(epoch FROM pg_catalog.statement_timestamp())::bigint FROM ql3.ql3_job_groups()"
      " GROUP BY kind, state, worker, reason, supervised, paused, unreadable, capped"
      " ORDER BY 1, 7",
      age_of("pg_catalog.min(checked_at)"));
  JobProblems problems;
  for (const Row& row : fetch(connection, statement)) {
    if (row.has(group_state)) {
      count_job_group(overview.kinds[row[group_kind]], problems, row);
    } else {
      describe_kind(overview, row);
    }
  }
  for (auto& [key, problem] : problems) {
    problem.title = fmt::format("{} of kind {}{}", counted(problem.count, problem.state + " job"),
                                problem.kind, problem.host.empty() ? "" : " on " + problem.host);
    if (problem.silent_for) problem.title += ", silent for " + duration_text(*problem.silent_for);
    overview.problems.push_back(std::move(problem));
  }
}

void add_unmirrored_jobs(Connection& connection, Overview& overview) {
  constexpr std::int64_t current_for_seconds = 30;
  for (const Row& row : read_unmirrored_jobs(connection)) {
    if (!overview.kinds.contains(row[0])) continue;
    KindCounts& counts = overview.kinds.at(row[0]);
    const bool current = counts.supervised && row.has(2) && row.number(2) < current_for_seconds;
    counts.jobs[current ? "alive" : "unchecked"] += row.number(1);
    counts.unmirrored = row.number(1);
    if (current) counts.oldest_check = std::max(counts.oldest_check, row.age(2));
    counts.hides_ages = hides_ages(row);
    if (counts.hides_ages) {
      overview.notes.push_back(row[0] + ": upgrade ql3 watch to see the ages of healthy jobs");
    }
    if (leaves_jobs_out(row)) {
      counts.jobs["unchecked"] += row.number(3);
      overview.more_problems = true;
      overview.notes.push_back(
          fmt::format("{}: not listed, and counted as unchecked: the newest {}", row[0],
                      counted(row.number(3), "job")));
    }
    if (row[4] == "true" && counts.jobs["unchecked"] > 0) {
      overview.problems.push_back({Problem::Scope::system,
                                   row[0],
                                   "unreadable",
                                   "Cannot see the probe's results for " + row[0],
                                   "no watcher has published a result of its custom probe yet",
                                   {{}, "status", {}}});
    }
  }
}

void read_dispatch_problems(Connection& connection, Overview& overview) {
  overview.sees_dispatches =
      fetch(connection,
            "SELECT ql3.may_see('dispatch') AND"
            " pg_catalog.has_table_privilege('ql3.dispatches_open', 'SELECT')")
          .at(0)
          .flag(0);
  if (!overview.sees_dispatches) return;
  for (const Row& row :
       fetch(connection, "SELECT reason FROM ql3.dispatch_halted ORDER BY since DESC LIMIT 1")) {
    overview.problems.push_back({Problem::Scope::system,
                                 "dispatch",
                                 "halted",
                                 "Dispatch is halted",
                                 row[0],
                                 {{}, "explain", {"dispatch", "none"}}});
  }
  std::vector<Row> rows =
      fetch(connection,
            "SELECT attempt, standing, request_uid, item FROM ql3.dispatches_open"
            " WHERE standing NOT IN ('claimed', 'in flight') ORDER BY standing, claimed_at LIMIT "
            "$1::integer",
            {std::to_string(undecided_dispatches_max + 1)});
  overview.more_problems = rows.size() > undecided_dispatches_max;
  if (overview.more_problems) rows.pop_back();
  for (const Row& row : rows) {
    overview.problems.push_back({Problem::Scope::dispatch,
                                 "dispatch",
                                 row[1],
                                 fmt::format("Dispatch {} / {}", row[2], row[3]),
                                 meaning_of_standing(row[1]),
                                 {{}, "explain", {"dispatch", row[0]}},
                                 row[0]});
  }
}

void add_oldest_jobs(Connection& connection, Overview& overview, std::size_t limit) {
  for (auto& [kind, counts] : overview.kinds) {
    const bool is_idle =
        std::ranges::all_of(counts.jobs, [](const auto& each) { return each.second == 0; });
    if (counts.unreadable || is_idle) continue;
    try {
      counts.oldest = read_oldest_jobs(connection, kind, limit);
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::not_possible) throw;
      counts.unreadable = true;
      overview.problems.push_back({Problem::Scope::system,
                                   kind,
                                   "unreadable",
                                   "Cannot read the source of " + kind,
                                   error.server().message,
                                   {{}, "ready", {}}});
    }
    // Without a current report, a watcher's last result for a job is out of date.
    for (Job& job : counts.oldest) {
      if (job.state == "alive" && counts.jobs.at("alive") == 0) job.state = "unchecked";
    }
  }
}

void add_age_problems(Overview& overview, std::int64_t max_age) {
  for (const auto& [kind, counts] : overview.kinds) {
    if (counts.hides_ages) {
      overview.problems.push_back({Problem::Scope::system,
                                   kind,
                                   "unreadable",
                                   "Cannot see the ages of the jobs of " + kind,
                                   "its watcher is of version 1.1.0",
                                   {{}, "watch", {}, {"--help"}}});
    }
    if (counts.oldest.empty() || counts.oldest.front().age <= max_age) continue;
    const Job& job = counts.oldest.front();
    overview.problems.push_back(
        {Problem::Scope::jobs,
         kind,
         "long_running",
         fmt::format("Job {} of kind {} has run for {}", name_of(job), kind, age_text(job)),
         "the limit is " + duration_text(max_age),
         {{}, "explain", {kind, job.id}},
         job.id,
         job.worker.host});
  }
}

void add_crash_loops(Connection& connection, QueueFacts* facts, Overview& overview) {
  for (const CrashLoop& loop : read_crash_loops(connection, facts)) {
    if (!overview.kinds.contains(loop.kind)) continue;
    overview.problems.push_back(
        {Problem::Scope::jobs,
         loop.kind,
         "crash_loop",
         fmt::format("{} of kind {} in a crash loop", counted(loop.jobs, "job"), loop.kind),
         fmt::format("job {}: {}", loop.id, deaths_text(loop)),
         {{}, "explain", {loop.kind, loop.id}},
         loop.id,
         {},
         loop.jobs});
  }
}

// Each takes a lookup, so only the first few groups get one.
void add_examples(Connection& connection, Overview& overview) {
  int room = 6;
  for (Problem& problem : overview.problems) {
    if (problem.scope != Problem::Scope::jobs) continue;
    const KindCounts& counts = overview.kinds.at(problem.kind);
    if (counts.unreadable || !counts.jobs.contains(problem.state) || room-- <= 0) continue;
    try {
      const std::optional<Job> job = read_job(connection, problem.kind, problem.id);
      if (!job) continue;
      problem.example = (problem.count == 1 ? "job " : "such as job ") + name_and_age(*job);
      if (const std::string own = own_record_text(*job); !own.empty()) {
        problem.example += fmt::format(", for which the queue has {}", own);
      }
      problem.advice = job->advice;
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::not_possible) throw;
    }
  }
}

// What is known if nothing needs attention.
std::string checked_summary(const std::map<std::string, KindCounts>& kinds) {
  if (kinds.empty()) return "Nothing needs attention; no jobs were checked";
  std::int64_t alive = 0;
  std::int64_t unchecked = 0;
  Seconds oldest;
  bool ages_known = true;
  for (const auto& [kind, counts] : kinds) {
    alive += counts.jobs.at("alive");
    unchecked += counts.jobs.at("unchecked");
    oldest = std::max(oldest, counts.oldest_age());
    ages_known = ages_known && counts.oldest_age().has_value();
  }
  if (alive + unchecked == 0) return "No job is running";
  std::string text = unchecked == 0 ? "No job has a dead worker"
                                    : fmt::format("No dead worker was found, with {} unchecked",
                                                  counted(unchecked, "job"));
  if (ages_known && oldest) text += "; the oldest has run for " + duration_text(*oldest);
  return text;
}

}  // namespace

Seconds KindCounts::oldest_age() const {
  if (unreadable || hides_ages) return std::nullopt;
  if (oldest.empty()) return 0;
  if (oldest.front().may_be_older) return std::nullopt;
  const Seconds age = oldest.front().age;
  return age ? Seconds(std::max<std::int64_t>(*age, 0)) : std::nullopt;
}

std::string KindCounts::count_text(const std::string& state) const {
  return unreadable ? "?" : fmt::format("{}{}", jobs.at(state), capped ? "+" : "");
}

std::string Overview::headline() const {
  if (problems.empty())
    return more_problems ? "No problem among the oldest jobs" : checked_summary(kinds);
  if (problems.size() == 1 && !more_problems) return "1 item needs attention";
  return fmt::format("{}{} items need attention", problems.size(), more_problems ? "+" : "");
}

Overview read_job_overview(Connection& connection, std::size_t oldest_jobs) {
  Overview overview;
  read_job_groups(connection, overview);
  add_unmirrored_jobs(connection, overview);
  add_oldest_jobs(connection, overview, oldest_jobs);
  return overview;
}

Overview read_overview(Connection& connection, const OverviewOptions& options) {
  Overview overview = read_job_overview(connection, options.oldest_jobs);
  if (options.max_age) add_age_problems(overview, *options.max_age);
  QueueFacts* const facts = options.facts != nullptr ? options.facts : queue_facts();
  if (options.counts_waiting && facts != nullptr) {
    facts->add_waiting(overview, options.max_wait);
    facts->add_forking_workers(overview);
  }
  add_crash_loops(connection, facts, overview);
  read_dispatch_problems(connection, overview);
  std::stable_sort(overview.problems.begin(), overview.problems.end(),
                   [](const Problem& a, const Problem& b) {
                     return std::tie(a.scope, b.count) < std::tie(b.scope, a.count);
                   });
  add_examples(connection, overview);
  for (const auto& [kind, counts] : overview.kinds) {
    overview.more_problems |= counts.capped;
    if (counts.capped)
      overview.notes.push_back(kind + ": counts are capped; only the oldest jobs were read");
    if (counts.tagged > 0 && counts.untagged > 0) {
      overview.notes.push_back(fmt::format("{}: {}{} without a known ql3 run tag", kind,
                                           counts.unmirrored > 0 ? "at least " : "",
                                           counted(counts.untagged, "running job")));
    }
  }
  return overview;
}

}  // namespace ql3::cli::oncall
