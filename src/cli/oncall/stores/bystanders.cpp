#include "cli/oncall/stores/bystanders.hpp"

#include <algorithm>
#include <memory>
#include <set>

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::stores {

namespace {

constexpr std::size_t bystanders_listed_max = 100;

// A wrapper has the same incarnation in every queue.
constexpr const char* jobs_of_worker_query = R"sql(
SELECT job.id::text AS id FROM @source@ AS job
 WHERE job.incarnation = @worker@
   AND EXISTS (SELECT FROM @home@.@prefix@_incarnations WHERE id = @worker@)
 ORDER BY job.started_at, job.id)sql";

// "queue a", or "queues a, b, c and 2 more".
std::string queues_text(const std::set<std::string>& kinds) {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> named(kinds.begin(), kinds.end());
  named.resize(std::min(named.size(), named_max));
  return fmt::format(
      "queue{} {}{}", kinds.size() > 1 ? "s" : "", fmt::join(named, ", "),
      kinds.size() > named_max ? fmt::format(" and {} more", kinds.size() - named_max) : "");
}

class BystanderSearch {
 public:
  BystanderSearch(Connection& connection, oncall::JobStore& store, const oncall::StopReply& plan)
      : connection_(connection), store_(store), plan_(plan) {}

  Bystanders run(std::span<const oncall::Job> named) {
    try {
      oncall::queue_facts()->read([this](inspect::QueueReader& reader) { read_queues(reader); });
      find_custom_sources();
    } catch (const StoreError& error) {
      found_.gaps.push_back(fmt::format(
          "The worker may have jobs in other queues, which cannot be read ({}).", error.what()));
    }
    // The request itself lists the first jobs of its own queue, also to a login that cannot read
    // it.
    if (ids_.try_emplace(store_.kind(), plan_.other_jobs).second) {
      found_.unlisted = plan_.other_count - std::ssize(plan_.other_jobs);
      unreadable_.erase(store_.kind());
    }
    for (const oncall::Job& job : named) std::erase(ids_[job.kind], job.id);
    for (const auto& [kind, ids] : ids_) predict(kind, ids);
    keep_most_urgent();
    add_gap(unreadable_, "which this login cannot read");
    add_gap(custom_, "whose custom source decides what becomes of them");
    add_gap(not_set_up_, "which ql3 does not recover");
    return std::move(found_);
  }

 private:
  void read_queues(inspect::QueueReader& reader) {
    for (const presets::Queue& queue : reader.queues()) {
      const std::string& kind = queue.settings.kind;
      if (queue.installed_revision == 0) {
        if (!queue.preset.is_often_unused) not_set_up_.insert(kind);
        continue;
      }
      try {
        presets::require_migrated(queue);
        const nlohmann::json rows = reader.rows(
            queue, jobs_of_worker_query, {{"worker", presets::sql_literal(plan_.incarnation)}});
        std::vector<std::string>& ids = ids_[kind];
        for (const nlohmann::json& row : rows) ids.push_back(inspect::text_of(row, "id"));
      } catch (const StoreError& error) {
        if (error.sqlstate().empty()) throw;
        unreadable_.insert(kind);
      }
    }
  }

  JobStores& stores() {
    // NOLINTNEXTLINE(modernize-make-unique): it cannot be moved
    if (!stores_) stores_.reset(new JobStores(JobStores::visible(connection_)));
    return *stores_;
  }

  void find_custom_sources() {
    for (const std::string& kind : stores().kinds()) {
      if (ids_.contains(kind) || unreadable_.contains(kind)) continue;
      custom_.insert(kind);
      not_set_up_.erase(kind);
    }
    if (stores().hides_extension()) {
      found_.gaps.emplace_back(
          "The worker may also have jobs of the extension's sources, which this login cannot "
          "read.");
    }
  }

  void predict(const std::string& kind, const std::vector<std::string>& ids) {
    if (ids.empty()) return;
    try {
      oncall::JobStore& store = kind == store_.kind() ? store_ : stores().of(kind);
      std::ranges::move(oncall::predict_fates(store, ids, oncall::Ending::bystander),
                        std::back_inserter(found_.jobs));
    } catch (const StoreError& error) {
      for (const std::string& id : ids)
        found_.jobs.push_back(oncall::unknown_fate(kind, id, error));
    }
  }

  void keep_most_urgent() {
    std::vector<oncall::Prediction>& jobs = found_.jobs;
    std::ranges::stable_partition(
        jobs, [](const oncall::Prediction& job) { return job.fate != oncall::Fate::runs_again; });
    if (jobs.size() <= bystanders_listed_max) return;
    found_.unlisted += static_cast<std::int64_t>(jobs.size() - bystanders_listed_max);
    jobs.resize(bystanders_listed_max);
  }

  void add_gap(const std::set<std::string>& kinds, const char* why) {
    if (kinds.empty()) return;
    found_.gaps.push_back(
        fmt::format("The worker may also have jobs in {}, {}.", queues_text(kinds), why));
  }

  Connection& connection_;
  oncall::JobStore& store_;
  const oncall::StopReply& plan_;
  std::unique_ptr<JobStores> stores_;
  std::map<std::string, std::vector<std::string>> ids_;  // by kind, for each queue that was read
  std::set<std::string> unreadable_;
  std::set<std::string> custom_;
  std::set<std::string> not_set_up_;
  Bystanders found_;
};

std::string fence_notice(const oncall::StopReply& plan) {
  return fmt::format("Worker {} {}.", plan.worker,
                     plan.is_stoppable
                         ? "will be stopped if it is still running, with a grace period of 5 s"
                         : "will take no more jobs. Restart it, because its ql3 run has not asked "
                           "for stop requests");
}

// Nothing if the check is refused. The requeue itself may still be possible.
std::optional<std::vector<oncall::StopReply>> fenced_by(oncall::JobStore& store,
                                                        const oncall::Job& job) {
  try {
    const oncall::StopReply reply = oncall::WorkerStop(store, job).check();
    if (reply.result == "paused" || reply.result == "parked") return std::nullopt;
    return reply.fenced;
  } catch (const StoreError&) {
    return std::nullopt;
  }
}

}  // namespace

std::string Bystanders::heading() const {
  if (jobs.empty()) {
    return gaps.empty() ? "The worker has no other job in this database."
                        : "The worker has no other job that ql3 can see.";
  }
  return fmt::format("The worker has {}. If one is still running when the worker ends:",
                     oncall::counted(std::ssize(jobs) + unlisted, "other job"));
}

std::vector<std::string> Bystanders::lines() const {
  std::vector<std::string> all;
  all.reserve(jobs.size() + gaps.size() + 1);
  for (const oncall::Prediction& job : jobs)
    all.push_back(fmt::format("  {} {}: {}", job.kind, job.id, job.text));
  if (unlisted > 0) all.push_back(fmt::format("  and {} more", unlisted));
  all.insert(all.end(), gaps.begin(), gaps.end());
  return all;
}

Bystanders find_bystanders(Connection& connection, oncall::JobStore& store,
                           const oncall::StopReply& plan, std::span<const oncall::Job> named) {
  return BystanderSearch(connection, store, plan).run(named);
}

std::vector<FencedWorker> find_fenced_workers(Connection& connection, JobStores& stores,
                                              std::span<const oncall::Job> jobs) {
  std::vector<FencedWorker> workers;
  std::set<std::pair<std::string, std::string>> checked;  // Only some queues may have the fence.
  std::set<std::string> described;
  for (const oncall::Job& job : jobs) {
    if (job.worker.tagged ? !checked.emplace(job.kind, job.worker.facts.incarnation).second
                          : !job.has_live_holder)
      continue;
    oncall::JobStore& store = stores.of(job.kind);
    const auto plans = fenced_by(store, job);
    if (!plans) {
      if (!described.emplace().second) continue;
      workers.push_back(
          {"A worker that is still running under ql3 run will be stopped, if its queue has the "
           "fence.",
           {}});
      continue;
    }
    for (const oncall::StopReply& plan : *plans) {
      if (!described.insert(plan.incarnation).second) continue;
      Bystanders others = find_bystanders(connection, store, plan, jobs);
      workers.push_back({fence_notice(plan) + " " + others.heading(), std::move(others)});
    }
  }
  return workers;
}

}  // namespace ql3::cli::stores
