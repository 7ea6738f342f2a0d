// ql3_sightings and ql3_record_sightings: where workers were seen alive. The probes define the content.
#include "pg/server/locks.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"
#include "pg/survey/long_arrays.hpp"

namespace ql3::pg {

namespace {

constinit statement select_sightings{R"sql(
  SELECT s.name, s.place, s.facts FROM ql3.worker_sightings AS s
   WHERE s.kind = $1 AND s.name = ANY ($2) ORDER BY s.name, s.seen_at, s.place
)sql",
                                     TEXTOID, TEXTARRAYOID};

constinit statement write_sightings{R"sql(
  INSERT INTO ql3.worker_sightings AS s (kind, name, place, facts, seen_at, used_at)
  SELECT $1, n.name, n.place, n.facts, clock_timestamp(), clock_timestamp()
    FROM (SELECT DISTINCT ON (u.name, u.place) u.*
            FROM unnest($2, $3, $4) WITH ORDINALITY AS u (name, place, facts, nth)
           ORDER BY u.name, u.place, u.nth DESC) AS n
   ORDER BY n.nth
      ON CONFLICT (kind, name, place) DO UPDATE SET facts = excluded.facts, used_at = excluded.used_at
   WHERE s.facts <> excluded.facts
)sql",
                                    TEXTOID, TEXTARRAYOID, TEXTARRAYOID, TEXTARRAYOID};

// A container that restarts under one name adds a place each time, and the name stays in use.
constinit statement trim_sightings{R"sql(
  DELETE FROM ql3.worker_sightings WHERE ctid = ANY (ARRAY(
    SELECT old_place.ctid FROM unnest($2) AS n (name) CROSS JOIN LATERAL (
      SELECT s.ctid FROM ql3.worker_sightings AS s
       WHERE s.kind = $1 AND s.name = n.name ORDER BY s.seen_at DESC OFFSET 256) AS old_place))
)sql",
                                   TEXTOID, TEXTARRAYOID};

constinit statement touch_sightings{R"sql(
  UPDATE ql3.worker_sightings SET used_at = clock_timestamp()
   WHERE kind = $1 AND name = ANY ($2) AND used_at < clock_timestamp() - interval '1 day'
)sql",
                                    TEXTOID, TEXTARRAYOID};

// Each call removes more than it can add.
constinit statement prune_sightings{R"sql(
  DELETE FROM ql3.worker_sightings WHERE ctid = ANY (ARRAY(
    SELECT s.ctid FROM ql3.worker_sightings AS s
     WHERE s.kind = $1 AND s.used_at < statement_timestamp() - interval '7 days'
     ORDER BY s.used_at LIMIT 1000 + cardinality($2)))
)sql",
                                    TEXTOID, TEXTARRAYOID};

Datum sql_sightings(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  Datum const names = read_long_array(given, 1, "names").value;
  result_set result(fcinfo);
  in_reading_session([&] {
    require_kind(runtime, kind);
    rows const found = select_sightings.run(params().text(kind).add(names));
    for (int at = 0; at < found.size(); ++at)
      result_row().text(found.text(at, 1)).text(found.text(at, 2)).text(found.text(at, 3)).into(result);
  });
  return Datum(0);
}

Datum sql_record_sightings(FunctionCallInfo fcinfo) {
  require_writable("ql3_record_sightings");
  require_read_committed("ql3_record_sightings");
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  long_array const names = read_long_array(given, 1, "names");
  Datum const places = read_parallel_array(given, 2, "places", names);
  Datum const documents = read_parallel_array(given, 3, "facts", names);
  Datum const used = read_long_array(given, 4, "used_names").value;
  check_text_sizes(names.value, "names", 512);
  check_text_sizes(places, "places", id_max);
  check_text_sizes(documents, "facts", note_max);
  in_session([&] {
    require_kind(runtime, kind);
    require_known_kind(kind);
    hold_to_end("ql3_record_sightings");
    // Supervisors write the same rows in different orders; taking turns rules out a deadlock.
    wait_transaction_lock(lock_space::survey, lock_key("sightings", kind));
    write_sightings.write(params().text(kind).add(names.value).add(places).add(documents));
    trim_sightings.write(params().text(kind).add(names.value));
    touch_sightings.write(params().text(kind).add(used));
    prune_sightings.write(params().text(kind).add(names.value));
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_sightings, ql3::pg::sql_sightings)
QL3_FUNCTION(ql3_record_sightings, ql3::pg::sql_record_sightings)
