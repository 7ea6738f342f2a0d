#include "cli/oncall/workers.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "cli/oncall/unmirrored.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr std::size_t jobs_read_for_workers = 500;
constexpr std::size_t jobs_shown_per_worker = 3;

// By kind and identity.
using WorkerTable = std::map<std::pair<std::string, std::string>, WorkerSummary>;

// Parking says nothing about the worker, so it comes last.
std::ptrdiff_t urgency_rank(std::string_view state) {
  constexpr std::array<std::string_view, 4> order = {"dead", "unknown", "unchecked", "alive"};
  return std::ranges::find(order, state) - order.begin();
}

// The row begins with worker, jobs, reason and the age of the check.
void count_worker_jobs(WorkerTable& table, const std::string& kind, const std::string& state,
                       const Row& row) {
  const auto [entry, is_new] = table.try_emplace({kind, row[0]});
  WorkerSummary& worker = entry->second;
  if (is_new) {
    worker.kind = kind;
    worker.label = label_worker(row[0]);
    worker.host = worker.label.host;
  }
  worker.jobs += row.number(1);
  if (!is_new && urgency_rank(state) >= urgency_rank(worker.state)) return;
  worker.state = state;
  worker.evidence = row[2];
  worker.check_age = row.age(3);
}

void add_kind_workers(Connection& connection, const std::string& kind, WorkerTable& table) {
  for (const Row& row : read_unmirrored_workers(connection, kind)) {
    count_worker_jobs(table, kind, row[4], row);
  }
  for (Job& job : read_oldest_jobs(connection, kind, jobs_read_for_workers)) {
    const auto entry = table.find({kind, job.worker.identity});
    if (entry == table.end()) continue;
    WorkerSummary& worker = entry->second;
    if (worker.host.empty()) worker.host = job.wrapper_host;
    if (worker.oldest.size() < jobs_shown_per_worker) worker.oldest.push_back(std::move(job));
  }
}

}  // namespace

WorkerList read_workers(Connection& connection, const Parameter& kind) {
  const std::string statement = fmt::format(
      "SELECT worker, pg_catalog.sum(jobs), reason, {}, kind, state, unreadable, capped"
      " FROM ql3.ql3_job_groups($1::text) GROUP BY kind, state, worker, reason, unreadable, capped",
      age_of("pg_catalog.min(checked_at)"));
  WorkerList list;
  WorkerTable table;
  std::set<std::string> readable;
  for (const Row& row : fetch(connection, statement, {kind})) {
    if (row.has(5)) {
      count_worker_jobs(table, row[4], row[5], row);
    } else if (row.has(6)) {
      list.gaps.push_back(fmt::format("Cannot read the source of {}: {}", row[4], row[6]));
    } else {
      readable.insert(row[4]);
      if (row.flag(7)) list.gaps.push_back(row[4] + ": only the oldest jobs were read");
    }
  }
  for (const std::string& each : readable) add_kind_workers(connection, each, table);
  for (const Row& row : read_unmirrored_jobs(connection)) {
    if (!readable.contains(row[0]) || (!hides_ages(row) && !leaves_jobs_out(row))) continue;
    list.gaps.push_back(row[0] + ": ql3 watch does not report the workers of all jobs");
  }
  for (auto& entry : table) list.workers.push_back(std::move(entry.second));
  const auto rank = [](const WorkerSummary& worker) {
    const std::int64_t age = worker.oldest.empty() ? -1 : worker.oldest.front().age.value_or(-1);
    return std::tuple(urgency_rank(worker.state), -age);
  };
  std::ranges::stable_sort(list.workers, {}, rank);
  return list;
}

}  // namespace ql3::cli::oncall
