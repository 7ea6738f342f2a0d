// ql3_find_dispatches: dispatch attempts by UUID or request uid.
#include "pg/dispatch/judge.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

// The standings are read once, into a map. Without statistics, a join would read the view again for each attempt.
constinit statement select_found_dispatches{R"sql(
  WITH wanted AS (SELECT CASE WHEN $1 ~* '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' THEN $1::uuid END),
  standings AS MATERIALIZED (
    SELECT jsonb_object_agg(attempt, standing)
      FROM (SELECT attempt, standing, item, attempt_no FROM ql3.dispatches_open WHERE attempt = (TABLE wanted)
            UNION ALL
            SELECT attempt, standing, item, attempt_no FROM ql3.dispatches_open
             WHERE request_uid = $1 AND action IS NOT NULL
             ORDER BY item, attempt_no DESC LIMIT 100) AS o)
  SELECT d.attempt, d.request_uid, d.item, coalesce((TABLE standings) ->> d.attempt::text, d.state), d.state, d.action,
         CASE WHEN $2 THEN d.arguments::text END, d.writer, d.writer_outcome, d.judged_outcome, d.override_outcome,
         d.detail, d.claimed_at
    FROM (SELECT * FROM ql3.dispatches WHERE attempt = (TABLE wanted)
          UNION ALL
          SELECT * FROM ql3.dispatches WHERE request_uid = $1) AS d
   ORDER BY (TABLE standings) ? d.attempt::text DESC, d.item, d.attempt_no DESC LIMIT 100
)sql",
                                            TEXTOID, BOOLOID};

Datum sql_find_dispatches(FunctionCallInfo fcinfo) {
  std::string_view const search = arguments(fcinfo).id(0);
  result_set result(fcinfo);
  in_reading_session([&] {
    require_kind(any_profile, dispatch_kind);
    bool const with_arguments = granted_kinds(runtime | observer).has(dispatch_kind);
    rows const found = select_found_dispatches.run(params().text(search).boolean(with_arguments));
    visible_attempts const mine;
    bool is_all_hidden = !found.empty();
    for (int at = 0; at < found.size(); ++at) {
      if (!mine.has(found.uuid(at, 1))) continue;
      is_all_hidden = false;
      // A part of an item's attempts could say that it had no effect, although another has succeeded.
      for (int other = 0; !mine.every() && other < found.size(); ++other)
        if (found.maybe_text(other, 3) == found.maybe_text(at, 3) && !mine.has(found.uuid(other, 1)))
          mine.require_every();
      result_row row;
      for (int column = 1; column <= found.descriptor()->natts; ++column) {
        if (found.is_null(at, column)) row.null();
        else row.value(found.datum(at, column, result.type_of(column)));
      }
      row.into(result);
    }
    // An empty result would say that the action never ran.
    if (is_all_hidden) mine.require_every();
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_find_dispatches, ql3::pg::sql_find_dispatches)
