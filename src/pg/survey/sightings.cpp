// ql3_sightings and ql3_record_sightings: where workers were seen alive. The probes define the content.
#include "core/evidence_sql.hpp"
#include "pg/server/locks.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"
#include "pg/survey/long_arrays.hpp"

namespace ql3::pg {

namespace {

constinit statement select_sightings{evidence_sql::select_sightings, TEXTOID, TEXTARRAYOID};
constinit statement write_sightings{evidence_sql::write_sightings, TEXTOID, TEXTARRAYOID, TEXTARRAYOID, TEXTARRAYOID};
constinit statement trim_sightings{evidence_sql::trim_sightings, TEXTOID, TEXTARRAYOID};
constinit statement touch_sightings{evidence_sql::touch_sightings, TEXTOID, TEXTARRAYOID};
constinit statement prune_sightings{evidence_sql::prune_sightings, TEXTOID, TEXTARRAYOID};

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
