// ql3_recovery_times and ql3_last_alive. See "Time to recovery" in docs/6-reference/metrics.md.
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

// A custom probe can put anything into the evidence, so missing_since is checked and clamped.
constinit statement select_recovery_times{R"sql(
  WITH recovered AS MATERIALIZED (
    SELECT extract(epoch FROM j.judged_at)::numeric AS ended, extract(epoch FROM j.lost_at)::numeric AS listed,
           greatest(CASE jsonb_typeof(j.evidence -> 'missing_since')
                      WHEN 'number' THEN (j.evidence -> 'missing_since')::numeric END,
                    (SELECT extract(epoch FROM max(e.judged_at))::numeric FROM ql3.judgements AS e
                      WHERE (e.id, e.kind, e.run_id, e.lost_at) = (j.id, j.kind, j.run_id, j.lost_at)
                        AND split_part(e.note, ':', 1) = 'running')) AS missing
      FROM (SELECT * FROM ql3.judgements ORDER BY judgement_id DESC LIMIT 10000) AS j
     WHERE j.kind = $1 AND j.result = 'concluded' AND isfinite(j.lost_at)
       AND j.judged_at > statement_timestamp() - interval '1 h'
  ), measured AS (
    SELECT greatest(ended - greatest(missing, listed), 0)::float8 AS seconds FROM recovered
     WHERE missing IS NOT NULL OR NOT EXISTS (
       SELECT FROM ql3.recovery_sources AS s
         JOIN pg_namespace AS n ON n.nspname = s.relation_schema
         JOIN pg_class AS c ON c.relnamespace = n.oid AND c.relname = s.relation_name
         JOIN pg_attribute AS a ON a.attrelid = c.oid
        WHERE s.kind = $1 AND a.attname IN ('started_at', 'worker_name')))
  SELECT count(*), percentile_disc(0.5) WITHIN GROUP (ORDER BY seconds), max(seconds) FROM measured HAVING count(*) > 0
)sql",
                                          TEXTOID};

constinit statement select_last_alive{
    "SELECT worker, greatest(changed_at, CASE state WHEN 'alive' THEN checked_at END) FROM ql3.workers WHERE kind = $1",
    TEXTOID};

Datum sql_recovery_times(FunctionCallInfo fcinfo) {
  std::string_view const kind = arguments(fcinfo).kind(0);
  result_set result(fcinfo);
  in_reading_session([&] {
    require_kind(any_profile, kind);
    if (!sees_whole(kind)) return;
    rows const found = select_recovery_times.run(params().text(kind));
    if (!found.empty())
      result_row()
          .number(found.number(0, 1))
          .value(found.datum(0, 2, FLOAT8OID))
          .value(found.datum(0, 3, FLOAT8OID))
          .into(result);
  });
  return Datum(0);
}

Datum sql_last_alive(FunctionCallInfo fcinfo) {
  std::string_view const kind = arguments(fcinfo).kind(0);
  result_set result(fcinfo);
  in_reading_session([&] {
    require_kind(runtime, kind);
    rows const found = select_last_alive.run(params().text(kind));
    for (int at = 0; at < found.size(); ++at) result_row().text(found.text(at, 1)).time(found.time(at, 2)).into(result);
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_recovery_times, ql3::pg::sql_recovery_times)
QL3_FUNCTION(ql3_last_alive, ql3::pg::sql_last_alive)
