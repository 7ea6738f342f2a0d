// ql3.recent_claimers, which the view ql3.supervisors reads.
#include "pg/recovery/cursors.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/granted_kinds.hpp"

namespace ql3::pg {

namespace {

Datum list_claimers(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  std::int64_t const generation = given.number(1, "generation");
  result_set result(fcinfo);
  if (!granted_kinds(any_profile).has(kind) || !sees_whole(kind)) return Datum(0);
  recent_claimers const recent = read_claimers(kind, generation);
  for (const claimer& each : recent.entries)
    if (each.owner[0] != '\0')
      result_row().text(each.owner).time(each.started_at).time(each.seen_at).length(each.lease).into(result);
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_recent_claimers, ql3::pg::list_claimers)
