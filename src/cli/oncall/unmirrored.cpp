#include "cli/oncall/unmirrored.hpp"

#include <algorithm>

#include "cli/oncall/job_details.hpp"

namespace ql3::cli::oncall {

namespace {

// Reading a relation can run its owner's code, so the owner must be a role that the caller trusts
// anyway.
bool has_trusted_mirror(Connection& connection, const char* relation = "unmirrored_jobs") {
  const char* const find_trusted =
      "SELECT FROM pg_catalog.pg_class AS c, pg_catalog.pg_namespace AS n,"
      " pg_catalog.pg_extension AS e WHERE n.oid = c.relnamespace AND n.nspname = 'ql3_watch'"
      " AND c.relname = $1::name AND e.extname = 'ql3' AND n.nspowner = c.relowner"
      " AND pg_catalog.has_schema_privilege(n.oid, 'USAGE')"
      " AND pg_catalog.has_table_privilege(c.oid, 'SELECT')"
      " AND (pg_catalog.pg_has_role(c.relowner, e.extowner, 'MEMBER')"
      " OR pg_catalog.pg_has_role(c.relowner, CURRENT_USER, 'MEMBER'))";
  return !fetch(connection, find_trusted, {relation}).empty();
}

constexpr const char* healthy_jobs_of_kind =
    " FROM (SELECT healthy FROM ql3_watch.unmirrored_jobs WHERE kind = $1::text OFFSET 0) AS pull";

}  // namespace

std::string history_of(Connection& connection) {
  if (!has_trusted_mirror(connection, "retractions")) return "ql3.history";
  return "(SELECT * FROM ql3.history AS h WHERE NOT EXISTS (SELECT FROM ql3_watch.retractions"
         " WHERE judgement_id = h.judgement_id AND judged_at = h.judged_at OFFSET 0)) AS history";
}

void add_oldest_unmirrored(Connection& connection, const std::string& kind,
                           std::vector<Job>& jobs) {
  if (!has_trusted_mirror(connection)) return;
  const std::string statement =
      "SELECT id, worker, details, " + age_of("lost_at") + healthy_jobs_of_kind +
      ", pg_catalog.jsonb_to_recordset(healthy -> 'oldest'::text)"
      " AS job (id text, worker text, details jsonb, lost_at timestamptz)";
  for (const Row& row : fetch(connection, statement, {kind})) {
    if (std::ranges::count(jobs, row[0], &Job::id) > 0) continue;
    jobs.push_back({kind, row[0], "alive", label_worker(row[1]), {}, {}, row.age(3)});
    set_details(jobs.back(), row[2]);
  }
}

std::vector<Row> read_unmirrored_jobs(Connection& connection) {
  if (!has_trusted_mirror(connection)) return {};
  return fetch(connection,
               "SELECT kind, jobs, " + age_of("counted_at") +
                   ", left_out, checked_elsewhere::text FROM ql3_watch.unmirrored_jobs");
}

std::vector<Row> read_unmirrored_workers(Connection& connection, const std::string& kind) {
  if (!has_trusted_mirror(connection)) return {};
  return fetch(
      connection,
      "SELECT CASE WHEN w.fresh AND w.state = 'alive' THEN 'alive' ELSE 'unchecked' END,"
      " w.worker, w.reason, counted.value, NULL, " +
          age_of("w.checked_at") + ", 0" + healthy_jobs_of_kind +
          ", pg_catalog.jsonb_each_text(healthy -> 'workers'::text) AS counted, ql3.workers AS w"
          " WHERE w.kind = $1::text"
          " AND pg_catalog.hashtextextended(w.worker, 0) = counted.key::bigint",
      {kind});
}

}  // namespace ql3::cli::oncall
