#include "pg/dispatch/new_request.hpp"

#include "pg/dispatch/halt.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

// A uid is "PREFIX:LINEAGE:UUID". It has that form without a halt too, so that a column or a parser that cannot hold it
// fails in the first test, and not in the first failover.
constexpr std::string_view bound_prefix = "ql3-lineage:";
constexpr std::string_view unbound_prefix = "ql3-request:";
static_assert(bound_prefix.size() == unbound_prefix.size());
constexpr std::size_t lineage_digits = 36;

// A restore, a copy or a lost permit that nobody has confirmed, on this timeline or an earlier one.
constinit statement unconfirmed_copy{
    "SELECT FROM ql3.dispatch_lineage AS l WHERE (l.system_identifier, l.database, l.installation) <> ($1, $3, $4)"
    "   AND NOT EXISTS (SELECT FROM ql3.dispatch_confirmations AS c"
    "                     JOIN ql3.dispatch_lineage AS made ON made.lineage = c.lineage"
    "                    WHERE (made.system_identifier, made.database, made.installation) = ($1, $3, $4)"
    "                      AND l.lineage = ANY (c.covered))"
    " LIMIT 1",
    TEXTOID, INT8OID, OIDOID, UUIDOID};

constinit statement lineage_by_text{"SELECT FROM ql3.dispatch_lineage WHERE lineage::text = $1", TEXTOID};

// A copy can run beside its original, which may send the same operations. So it stays halted for every request.
bool awaits_only_promotions(const live_lineage& live) {
  return awaits_confirmation(live) && unconfirmed_copy.run(live_params(live)).empty();
}

}  // namespace

Datum new_request(FunctionCallInfo) {
  if (RecoveryInProgress()) require_writable("ql3_new_request");
  return text_datum(in_reading_session([] {
    live_lineage const live = read_live_lineage();
    message_text<128> uid;
    uid << (awaits_only_promotions(live) ? bound_prefix : unbound_prefix) << uuid_text(lineage_id_of(live)) << ":";
    return keep_text((uid << uuid_text(random_uuid())).view());
  }));
}

std::optional<halt_reason> halted(const live_lineage& live, std::string_view request_uid) {
  if (!request_uid.starts_with(bound_prefix) || !halts_after_promotion()) return halted(live);
  std::string_view const lineage = request_uid.substr(bound_prefix.size(), lineage_digits);
  if (lineage == uuid_text(lineage_id_of(live)))
    return is_halted_by_hand() || !awaits_only_promotions(live) ? halted(live) : std::nullopt;
  if (!lineage_by_text.run(params().text(lineage)).empty()) return halted(live);
  // The former primary is not halted, and may still accept writes. Without this refusal, both servers would give a
  // permit.
  return halt_reason{
      .message =
          "this request can never run on this server: its uid was drawn on a promoted server whose history is not here",
      .hint =
          "Connect to the present primary. If this is it, no confirmation helps: check the external system, and use a "
          "new uid if the action did not happen."};
}

}  // namespace ql3::pg
