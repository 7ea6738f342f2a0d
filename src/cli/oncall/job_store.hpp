// What an operator can read and change about the jobs of one kind. stores/ implements it
// with the extension's functions, and with the tables ql3_watch_* in the queue's database.
#pragma once

#include <algorithm>
#include <span>

#include "cli/oncall/holds.hpp"
#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

struct Requeue {
  Job job;
  std::string result = "eligible";  // then that of ql3_requeue, "failed" or "in_doubt"
  std::string problem = {};         // the cause of the last two

  bool is_eligible() const { return result == "eligible"; }
};

// A job as ql3 park and ql3 release name it.
struct Target {
  std::string id;
  std::int64_t version = 0;
  std::string state = {};  // of its claim, such as "manual"
  std::string detail = {};
  std::string result = "not done";
};

// A row of ql3 explain --verbose.
struct Detail {
  std::string topic;
  std::string text;
  Parameter command = {};
  bool is_obstacle = false;  // a pause or a halt
};

// Every call throws StoreError, with the code not_possible for an unreadable source.
class JobStore {
 public:
  explicit JobStore(std::string kind) : kind_(std::move(kind)) {}
  virtual ~JobStore() = default;
  JobStore(const JobStore&) = delete;
  JobStore& operator=(const JobStore&) = delete;

  const std::string& kind() const { return kind_; }

  // Oldest first.
  virtual std::vector<Job> list(const JobFilter& filter) = 0;
  std::optional<Job> find(const std::string& id) {
    std::vector<Job> jobs = list({.id = id});
    if (jobs.empty()) return std::nullopt;
    return std::move(jobs.front());
  }
  virtual std::vector<Detail> explain(const std::string& id) = 0;
  bool is_paused(const std::string& id) {
    return std::ranges::any_of(explain(id), &Detail::is_obstacle);
  }
  // What an operator can do about the job, in the order in which it works.
  std::vector<Suggestion> suggest(const Job& job) {
    std::vector<Suggestion> all = suggestions_for(job);
    if (!all.empty() && is_paused(job.id)) all.insert(all.begin(), resume_suggestion(kind()));
    return all;
  }

  virtual bool can_read_logs() = 0;
  // Runs a query with the texts @kind@ and @id@, on the relations @history@ and @audit@. These have
  // the columns of the extension's views, and also the rows of other kinds.
  virtual std::vector<Row> read_logs(const std::string& query, const std::string& id) = 0;

  // Whether the next three functions also cover the jobs of read_delayed_jobs().
  virtual bool parks_delayed_jobs() const { return false; }
  // Nothing for a job that is neither listed nor parked.
  virtual std::optional<std::int64_t> version_of(const std::string& id) = 0;
  // The jobs whose claim has this state, and whose detail contains `matching`.
  virtual std::vector<Target> select(const std::string& state, const std::string& matching,
                                     int limit) = 0;
  // Whether it is parked, or its claim waits for the next check.
  virtual bool is_releasable(const std::string& id) = 0;
  // Sets each result to "parked", "released" or "stale".
  virtual void set_parked(std::span<Target> targets, bool is_parked, const std::string& reason) = 0;
  // Returns false if the kind was in that state already.
  virtual bool set_paused(bool is_paused, const std::string& reason) = 0;
  // The park of a job, or for an empty ID the pause of the kind.
  virtual std::optional<Hold> hold_of(const std::string& id) = 0;
  // Ends that hold only if it still has the token, and returns whether it did.
  virtual bool end_hold(const std::string& id, const std::string& token,
                        const std::string& reason) = 0;
  // Requeues those that are eligible, and still in the attempt that list() returned. The results
  // are also valid after an exception.
  virtual void requeue(std::span<Requeue> items, const std::string& reason, bool force) = 0;

  // The connection on which ql3_stop_worker() reaches the workers, if there is one.
  virtual Connection* stopping_extension() = 0;

 private:
  const std::string kind_;
};

}  // namespace ql3::cli::oncall
