#include "cli/oncall/unmirrored.hpp"

#include <algorithm>

#include "cli/oncall/job_details.hpp"

namespace ql3::cli::oncall {

namespace {

// Reading a relation can run its owner's code, so the owner must be a role that the caller trusts
// anyway.
bool has_trusted_mirror(Connection& connection) {
  const char* const find_trusted =
      "SELECT FROM pg_catalog.pg_class AS c, pg_catalog.pg_namespace AS n,"
      " pg_catalog.pg_extension AS e WHERE n.oid = c.relnamespace AND n.nspname = 'ql3_watch'"
      " AND c.relname = 'unmirrored_jobs' AND e.extname = 'ql3' AND n.nspowner = c.relowner"
      " AND pg_catalog.has_schema_privilege(n.oid, 'USAGE')"
      " AND pg_catalog.has_table_privilege(c.oid, 'SELECT')"
      " AND (pg_catalog.pg_has_role(c.relowner, e.extowner, 'MEMBER')"
      " OR pg_catalog.pg_has_role(c.relowner, CURRENT_USER, 'MEMBER'))";
  return !fetch(connection, find_trusted).empty();
}

// A watcher of version 1.1.0 creates the view with only three columns, so the others are read
// through to_jsonb().
constexpr const char* healthy_jobs_of_kind =
    " FROM (SELECT pg_catalog.to_jsonb(u) -> 'healthy'::text AS healthy"
    " FROM ql3_watch.unmirrored_jobs AS u WHERE kind = $1::text OFFSET 0) AS pull";

}  // namespace

std::vector<Job> read_oldest_unmirrored(Connection& connection, const std::string& kind) {
  std::vector<Job> jobs;
  if (!has_trusted_mirror(connection)) return jobs;
  const std::string statement =
      "SELECT id, worker, details, " + age_of("lost_at") + healthy_jobs_of_kind +
      ", pg_catalog.jsonb_to_recordset(healthy -> 'oldest'::text)"
      " AS job (id text, worker text, details jsonb, lost_at timestamptz)";
  for (const Row& row : fetch(connection, statement, {kind})) {
    Job& job = jobs.emplace_back();
    job.kind = kind;
    job.id = row[0];
    job.state = "alive";
    job.worker = label_worker(row[1]);
    job.age = row.age(3);
    set_details(job, row[2]);
  }
  return jobs;
}

std::vector<Row> read_unmirrored_jobs(Connection& connection) {
  if (!has_trusted_mirror(connection)) return {};
  return fetch(connection,
               "SELECT kind, jobs, " + age_of("counted_at") +
                   ", later ->> 'left_out'::text, later ->> 'checked_elsewhere'::text,"
                   " later -> 'healthy'::text -> 'oldest'::text IS NOT NULL FROM "
                   "ql3_watch.unmirrored_jobs AS u,"
                   " LATERAL (SELECT pg_catalog.to_jsonb(u) OFFSET 0) AS columns (later)");
}

bool hides_ages(const Row& unmirrored) { return unmirrored.number(1) > 0 && !unmirrored.flag(5); }

bool leaves_jobs_out(const Row& unmirrored) {
  return unmirrored.has(3) && unmirrored.number(3) > 0;
}

std::vector<Job> read_oldest_jobs(Connection& connection, const std::string& kind,
                                  std::size_t limit) {
  std::vector<Job> jobs = read_jobs(connection, {.kind = kind, .limit = limit});
  for (Job& job : read_oldest_unmirrored(connection, kind)) {
    if (std::ranges::find(jobs, job.id, &Job::id) == jobs.end()) jobs.push_back(std::move(job));
  }
  std::ranges::stable_sort(jobs, std::ranges::greater(), &Job::age);
  if (jobs.size() > limit) jobs.resize(limit);
  return jobs;
}

std::vector<Row> read_unmirrored_workers(Connection& connection, const std::string& kind) {
  if (!has_trusted_mirror(connection)) return {};
  return fetch(
      connection,
      "SELECT w.worker, counted.value, w.reason, " + age_of("w.checked_at") +
          ", CASE WHEN w.fresh AND w.state = 'alive' THEN 'alive' ELSE 'unchecked' END" +
          healthy_jobs_of_kind +
          ", pg_catalog.jsonb_each_text(healthy -> 'workers'::text) AS counted, ql3.workers AS w"
          " WHERE w.kind = $1::text"
          " AND pg_catalog.hashtextextended(w.worker, 0) = counted.key::bigint",
      {kind});
}

}  // namespace ql3::cli::oncall
