// The statements on sightings and on the presence of supervisors. The extension runs them on its
// own tables. "ql3 watch" replaces the table's name and the parameters, and sends them to a
// database without the extension. $1 is always the kind.
#pragma once

namespace ql3::evidence_sql {

inline constexpr char sightings_table[] = "ql3.worker_sightings";
inline constexpr char presence_table[] = "ql3.supervisor_presence";

// $2 has the names.
inline constexpr char select_sightings[] = R"sql(
  SELECT s.name, s.place, s.facts FROM ql3.worker_sightings AS s
   WHERE s.kind = $1 AND s.name = ANY ($2) ORDER BY s.name, s.seen_at, s.place
)sql";

// $2, $3 and $4 have the names, places and facts.
inline constexpr char write_sightings[] = R"sql(
  INSERT INTO ql3.worker_sightings AS s (kind, name, place, facts, seen_at, used_at)
  SELECT $1, n.name, n.place, n.facts, clock_timestamp(), clock_timestamp()
    FROM (SELECT DISTINCT ON (u.name, u.place) u.*
            FROM unnest($2, $3, $4) WITH ORDINALITY AS u (name, place, facts, nth)
           ORDER BY u.name, u.place, u.nth DESC) AS n
   ORDER BY n.nth
      ON CONFLICT (kind, name, place) DO UPDATE
     SET facts = excluded.facts, used_at = excluded.used_at
   WHERE s.facts <> excluded.facts
)sql";

// A container that restarts under one name adds a place each time, and the name stays in use.
inline constexpr char trim_sightings[] = R"sql(
  DELETE FROM ql3.worker_sightings WHERE ctid = ANY (ARRAY(
    SELECT old_place.ctid FROM unnest($2) AS n (name) CROSS JOIN LATERAL (
      SELECT s.ctid FROM ql3.worker_sightings AS s
       WHERE s.kind = $1 AND s.name = n.name ORDER BY s.seen_at DESC OFFSET 256) AS old_place))
)sql";

inline constexpr char touch_sightings[] = R"sql(
  UPDATE ql3.worker_sightings SET used_at = clock_timestamp()
   WHERE kind = $1 AND name = ANY ($2) AND used_at < clock_timestamp() - interval '1 day'
)sql";

// Each call removes more than it can add.
inline constexpr char prune_sightings[] = R"sql(
  DELETE FROM ql3.worker_sightings WHERE ctid = ANY (ARRAY(
    SELECT s.ctid FROM ql3.worker_sightings AS s
     WHERE s.kind = $1 AND s.used_at < statement_timestamp() - interval '7 days'
     ORDER BY s.used_at LIMIT 1000 + cardinality($2)))
)sql";

// A paused supervisor sends no heartbeat, but keeps its session, which is named after it. A clean
// stop gets no shortcut: the workers beside that supervisor may still be finishing their jobs.
inline constexpr char occupied_places[] = R"sql(
  SELECT DISTINCT p.place FROM ql3.supervisor_presence AS p
   WHERE p.kind = $1 AND p.place IS NOT NULL
     AND (greatest(p.seen_at, p.checked_at, pg_postmaster_start_time())
            > clock_timestamp() - interval '15 s'
          OR 'ql3 heartbeat ' || right(p.owner, 24) IN (
               SELECT split_part(a.application_name, ' - ', 1)
                 FROM pg_stat_get_activity(NULL) AS a))
)sql";

}  // namespace ql3::evidence_sql
