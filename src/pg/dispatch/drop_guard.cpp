#include "pg/dispatch/drop_guard.hpp"

#include "pg/server/extension.hpp"
#include "pg/server/locks.hpp"

namespace ql3::pg {

namespace {

// The server's refusal names this view and nothing else, so the name has to give the reason. It is not a member of the
// extension.
constexpr char schema[] = "ql3_keeps";
constexpr char view[] = "dispatches_that_drop_would_forget";
constexpr const char* commands[] = {
    "CREATE SCHEMA IF NOT EXISTS ql3_keeps",
    "CREATE VIEW ql3_keeps.dispatches_that_drop_would_forget AS SELECT attempt, request_uid, item, state"
    "  FROM ql3.dispatches",
    "COMMENT ON VIEW ql3_keeps.dispatches_that_drop_would_forget IS"
    " 'Prevents DROP EXTENSION ql3 without CASCADE, which would delete the dispatch records.'"};

}  // namespace

bool is_guarded_against_drop() {
  return call([] {
    Oid const in = get_namespace_oid(schema, true);
    return OidIsValid(in) && OidIsValid(get_relname_relid(view, in));
  });
}

void guard_against_drop() {
  if (is_guarded_against_drop() || !try_transaction_lock(lock_space::drop_guard, 0)) return;
  as_extension_owner const now;
  try {
    keep_if([] {
      for (const char* each : commands)
        call([&] {
          if (SPI_execute(each, false, 0) < 0) elog(ERROR, "could not create the view that protects dispatch records");
        });
      return true;
    });
  } catch (const pg_error& raised) {
    // For example, the owner has no CREATE on the database. ql3_ready reports the missing guard.
    if (must_pass(raised.data)) throw;
  }
}

}  // namespace ql3::pg
