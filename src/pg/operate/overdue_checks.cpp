// ql3_overdue_checks. See "When supervisors fall behind" in docs/5-extend/capacity.md.
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

constinit statement select_unpaused_kinds{
    "SELECT kind FROM ql3.recovery_sources AS s WHERE attached AND kind <> 'dispatch'"
    "   AND NOT EXISTS (SELECT FROM ql3.recovery_kinds AS k WHERE k.kind = s.kind AND k.paused_at IS NOT NULL)"
    " ORDER BY kind"};

// Each branch reads one of the two indexes of the due scan. A renewal does not always move a claim's due_at.
constinit statement select_overdue_checks{R"sql(
  SELECT host, count(*), min(due)
    FROM (SELECT owner, next_claim_at FROM ql3.run_recovery_controls
           WHERE kind = $1 AND owner IS NOT NULL AND next_claim_at <= $2
          UNION ALL
          SELECT NULL, coalesce(expires_at, due_at) FROM ql3.run_recovery_controls
           WHERE kind = $1 AND due_at <= $2 AND (owner IS NULL OR expires_at <= $2)) AS overdue (host, due)
   GROUP BY host ORDER BY 3, 1
)sql",
                                          TEXTOID, TIMESTAMPTZOID};

constexpr std::int64_t check_overdue_after = 5 * one_minute;

void add_overdue_checks(result_set& result, std::string_view kind) {
  rows const found = select_overdue_checks.run(params().text(kind).time(later(clock_now(), -check_overdue_after)));
  for (int at = 0; at < found.size(); ++at)
    result_row()
        .text(kind)
        .text(found.maybe_text(at, 1))
        .number(found.number(at, 2))
        .time(found.time(at, 3))
        .into(result);
}

Datum sql_overdue_checks(FunctionCallInfo fcinfo) {
  result_set result(fcinfo);
  in_reading_session([&] {
    granted_kinds const mine(any_profile);
    mine.require_some();
    rows const kinds = select_unpaused_kinds.run(params());
    for (int at = 0; at < kinds.size(); ++at)
      if (mine.has(kinds.text(at, 1))) add_overdue_checks(result, kinds.text(at, 1));
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_overdue_checks, ql3::pg::sql_overdue_checks)
