// Jobs whose workers keep dying.
#pragma once

#include "cli/oncall/job_store.hpp"

namespace ql3::cli::oncall {

// A query on @history@ for the ends of workers that may be a job's own fault, within an interval
// such as "1 day". A requeue by an operator is none, nor is a stop for another job. It reads only
// recent history, so its cost does not grow.
std::string own_deaths_template(std::string_view within);
// A query on @history@ for kind, id, deaths, last_death and shutdowns in the last day. A job's
// first 20 shutdowns are no deaths. ql3 watch can conclude one attempt several times.
std::string recent_deaths_template();

class QueueFacts;

struct CrashLoop {
  std::string id;
  std::int64_t deaths = 0;
  Seconds since_last;
  std::int64_t jobs = 1;  // how many jobs of the kind are in a crash loop
  std::int64_t shutdowns = 0;
  bool is_retaken = false;  // ql3 has not counted these deaths
};

inline constexpr const char* retaken_job_fix =
    "give each start of a worker a unique name, such as one with $QL3_WORKER in it; if the queue's "
    "own timeout hands the job on, raise that";

bool can_read_history(Connection& connection);

// A query for the crash loops in a relation that has the columns of ql3.history, newest first.
std::string crash_loops_query(const std::string& history);
// Such a relation, for the tables ql3_watch_* in this quoted schema.
std::string shared_history(const std::string& schema);
// The job with the most deaths among those of that query's rows that have not ended.
std::optional<CrashLoop> worst_crash_loop(const std::vector<Row>& rows, QueueFacts* facts);
// Both omit ql3's own requeues for a role that cannot read the history.
std::vector<Row> read_crash_loops(Connection& connection);
// `job` is that of the ID, if it is listed. One at its limit has left the loop.
std::optional<CrashLoop> read_crash_loop(JobStore& store, const std::string& id,
                                         const std::optional<Job>& job);

// "4 of its workers have died, the last 12 s ago".
std::string deaths_text(const CrashLoop& loop);
// What has happened and what the operator can do, in a few sentences.
std::string summary_of(const CrashLoop& loop, const std::optional<Job>& job);

}  // namespace ql3::cli::oncall
