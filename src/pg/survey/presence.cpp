// ql3_heartbeat and ql3_report_workers: which supervisors run, and what they last found.
#include "core/evidence_sql.hpp"
#include "pg/server/locks.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"
#include "pg/survey/long_arrays.hpp"

namespace ql3::pg {

namespace {

constinit statement write_heartbeat{R"sql(
  INSERT INTO ql3.supervisor_presence (owner, kind, probe, place, stopped, started_at, seen_at)
  VALUES ($1, $2, $3, $4, $5, clock_timestamp(), clock_timestamp())
      ON CONFLICT (kind, owner) DO UPDATE SET probe = $3, place = $4, stopped = $5, seen_at = clock_timestamp()
)sql", TEXTOID, TEXTOID, TEXTOID, TEXTOID, BOOLOID};

constinit statement occupied_places{evidence_sql::occupied_places, TEXTOID};

constinit statement prune_supervisors{R"sql(
  WITH gone AS (
    DELETE FROM ql3.supervisor_presence AS p
     WHERE p.kind = $1 AND p.owner = (
             SELECT o.owner FROM ql3.supervisor_presence AS o
              WHERE o.kind = $1 AND o.seen_at < clock_timestamp() - interval '1 day' LIMIT 1 FOR UPDATE SKIP LOCKED)
    RETURNING p.owner)
  DELETE FROM ql3.worker_checks AS w WHERE w.kind = $1 AND w.owner = (SELECT owner FROM gone)
)sql",
                                      TEXTOID};

constinit statement stamp_checks{R"sql(
  UPDATE ql3.supervisor_presence SET checked_at = $3, checks_expire_at = $4 WHERE owner = $1 AND kind = $2
)sql",
                                 TEXTOID, TEXTOID, TIMESTAMPTZOID, TIMESTAMPTZOID};

constinit statement delete_unreported{R"sql(
  DELETE FROM ql3.worker_checks AS w WHERE w.owner = $1 AND w.kind = $2 AND w.worker NOT IN (SELECT unnest($3))
)sql",
                                      TEXTOID, TEXTOID, TEXTARRAYOID};

// Another supervisor's fresh result gives way only to a stronger one. Rows that stay are filtered out before the
// INSERT, because ON CONFLICT would lock them, and a row lock writes WAL.
constinit statement write_checks{R"sql(
  INSERT INTO ql3.worker_checks (owner, kind, worker, state, reason, alive_after, alive_before, changed_at)
  SELECT DISTINCT ON (r.worker) $1, $2, r.worker, r.state, r.reason, r.alive_after, r.alive_before, clock_timestamp()
    FROM unnest($3, $4, $5, $6, $7) AS r (worker, state, reason, alive_after, alive_before)
   WHERE NOT EXISTS (
     SELECT FROM ql3.worker_checks AS w
      WHERE (w.kind, w.worker) = ($2, r.worker)
        AND CASE WHEN w.owner = $1
                 THEN (w.state, w.reason, w.alive_after, w.alive_before)
                      IS NOT DISTINCT FROM (r.state, r.reason, r.alive_after, r.alive_before)
                 ELSE array_position('{elsewhere,unknown,dead,alive}'::text[], w.state)
                        >= array_position('{elsewhere,unknown,dead,alive}'::text[], r.state)
                      AND EXISTS (SELECT FROM ql3.supervisor_presence AS p
                                   WHERE p.kind = $2 AND p.owner = w.owner
                                     AND NOT p.stopped AND p.checks_expire_at > clock_timestamp())
            END
     OFFSET 0)
      ON CONFLICT (kind, worker) DO UPDATE
     SET owner = $1, state = excluded.state, reason = excluded.reason, alive_after = excluded.alive_after,
         alive_before = excluded.alive_before, changed_at = excluded.changed_at
)sql", TEXTOID, TEXTOID, TEXTARRAYOID, TEXTARRAYOID, TEXTARRAYOID, timestamptz_array, timestamptz_array};

bool try_lock_checks(std::string_view kind) {
  return try_transaction_lock(lock_space::survey, lock_key("checks", kind));
}

Datum sql_heartbeat(FunctionCallInfo fcinfo) {
  require_writable("ql3_heartbeat");
  require_read_committed("ql3_heartbeat");
  arguments const given(fcinfo);
  std::string_view const owner = given.owner(0);
  std::string_view const kind = given.kind(1);
  std::string_view const probe = kept_note(given.text(2, "probe"));
  std::optional<std::string_view> const place = given.maybe_text(3);
  if (place && place->size() > note_max)
    throw error(sqlstate::invalid_parameter,
                (message_text<128>() << "place is longer than " << note_max << " bytes").view());
  bool const stopped = given.boolean(4, "stopped");
  result_set result(fcinfo);
  in_session([&] {
    require_kind(runtime, kind);
    require_known_kind(kind);
    hold_to_end("ql3_heartbeat");
    write_heartbeat.write_one(params().text(owner).text(kind).text(probe).text(place).boolean(stopped));
    if (try_lock_checks(kind)) prune_supervisors.write(params().text(kind));
    if (!place) return;
    rows const found = occupied_places.run(params().text(kind));
    for (int at = 0; at < found.size(); ++at) result_row().text(found.text(at, 1)).into(result);
  });
  return Datum(0);
}

Datum sql_report_workers(FunctionCallInfo fcinfo) {
  require_writable("ql3_report_workers");
  require_read_committed("ql3_report_workers");
  arguments const given(fcinfo);
  std::string_view const owner = given.owner(0);
  std::string_view const kind = given.kind(1);
  std::int32_t const seconds = given.number32(2, "valid_seconds");
  if (seconds < 1 || seconds > one_day / one_second)
    throw error(sqlstate::invalid_parameter,
                (message_text<128>() << "valid_seconds " << seconds << " is outside the range 1 to 86400").view());
  long_array const workers = read_long_array(given, 3, "workers");
  Datum const states = read_parallel_array(given, 4, "states", workers);
  Datum const reasons = read_parallel_array(given, 5, "reasons", workers);
  check_text_sizes(workers.value, "workers", note_max);
  check_text_sizes(reasons, "reasons", note_max);
  check_each_text(states, "states", [](std::string_view name) {
    if (name != "alive" && name != "dead" && name != "unknown" && name != "elsewhere")
      throw error(sqlstate::invalid_parameter, "a worker's state must be alive, dead, unknown or elsewhere");
  });
  params report;
  report.text(owner).text(kind).add(workers.value).add(states).add(reasons);
  report.add(read_parallel_array(given, 6, "alive_afters", workers, timestamptz_array));
  report.add(read_parallel_array(given, 7, "alive_befores", workers, timestamptz_array));
  return BoolGetDatum(in_session([&] {
    require_kind(runtime, kind);
    hold_to_end("ql3_report_workers");
    if (!try_lock_checks(kind)) return false;
    instant const now = clock_now();
    if (stamp_checks.write(params().text(owner).text(kind).time(now).time(later(now, seconds * one_second))) == 0)
      return false;
    delete_unreported.write(params().text(owner).text(kind).add(workers.value));
    write_checks.write(report);
    return true;
  }));
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_heartbeat, ql3::pg::sql_heartbeat)
QL3_FUNCTION(ql3_report_workers, ql3::pg::sql_report_workers)
