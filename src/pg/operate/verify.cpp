// ql3_verify. The rules are in the SQL of the extension (ql3.broken_promises); who may see what they find is here.
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

constinit statement broken_promises{"SELECT rule, kind, id, detail FROM ql3.broken_promises()"};

Datum verify(FunctionCallInfo fcinfo) {
  result_set result(fcinfo);
  in_reading_session([&](session& opened) {
    granted_kinds const mine(any_profile);
    mine.require_some();
    visible_attempts const attempts;
    opened.unpin();
    {
      rows const found = broken_promises.run(params());
      for (int at = 0; at < found.size(); ++at) {
        std::optional<std::string_view> const kind = found.maybe_text(at, 2);
        // A finding without a kind is shown to those who may see every kind.
        if (kind ? !mine.has(*kind) : !mine.every()) continue;
        if (kind == dispatch_kind && !attempts.has(found.maybe_text(at, 3).value_or(""))) continue;
        result_row()
            .text(found.text(at, 1))
            .text(kind)
            .text(found.maybe_text(at, 3))
            .text(found.text(at, 4))
            .into_any(result);
      }
    }
    opened.pin();
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_verify, ql3::pg::verify)
