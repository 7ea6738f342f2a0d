#include "pg/dispatch/halt.hpp"

#include <algorithm>

#include "pg/dispatch/durability.hpp"
#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"
#include "pg/server/locks.hpp"
#include "pg/session/audit.hpp"
#include "pg/session/session.hpp"

extern "C" {
#include "storage/latch.h"
}

namespace ql3::pg {

namespace {

constinit statement insert_halt{
    "INSERT INTO ql3.dispatch_halts (halt, reason, actor, role_set, halted_at) VALUES ($1, $2, $3, $4, $5)",
    UUIDOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TIMESTAMPTZOID};

constinit statement end_halt{
    "UPDATE ql3.dispatch_halts SET ended_at = $2, ended_by = $3, ended_reason = $4 WHERE halt = $1 AND ended_at IS "
    "NULL",
    UUIDOID, TIMESTAMPTZOID, TEXTOID, TEXTOID};

constexpr long poll_ms = 10;

// Permits share one lock, halts another. Each side takes its own lock first and then looks for holders of the other. So
// of a permit and a halt at the same time at least one sees the other, and neither waits for the other's commit.
int wait_for_permits() {
  return call([] {
    TimestampTz const end = TimestampTzPlusMilliseconds(GetCurrentTimestamp(), LockTimeout);
    for (;;) {
      int const left = count_holders(lock_space::permit);
      if (left == 0 || GetCurrentTimestamp() >= end) return left;
      (void)WaitLatch(MyLatch, WL_LATCH_SET | WL_TIMEOUT | WL_EXIT_ON_PM_DEATH, poll_ms, PG_WAIT_EXTENSION);
      ResetLatch(MyLatch);
      CHECK_FOR_INTERRUPTS();
    }
  });
}

// A halt is an emergency brake: it must not wait for standbys that are gone, so it is committed on this server alone.
// Not in a transaction block, where other changes would lose their standbys too.
void commit_halt() {
  if (IsTransactionBlock() || standbys_have_all()) return force_synchronous_commit();
  commit_without_standbys();
  warn("01000", "the halt is in force here, and the standbys do not have it yet",
       "If a standby is promoted before it receives the halt, halt dispatch again there.");
}

Datum halt_dispatch(FunctionCallInfo fcinfo) {
  require_writable("ql3_halt_dispatch");
  std::string_view const reason = arguments(fcinfo).reason(0);
  uuid_value const halt = random_uuid();
  in_session([&] {
    require_kind(operators, dispatch_kind);
    // No time limit: a halt must not be rolled back because somebody forgot to commit it.
    hold_without_limit();
    wait_shared_lock(lock_space::halt, 0);
    insert_halt.write_one(
        params().add(uuid_datum(halt)).text(reason).text(acting_user()).text(acting_role()).time(clock_now()));
    // In a transaction block the record of acts would stay locked until its end; there the next act writes the event.
    if (!IsTransactionBlock()) audit_halts_if_free();
    if (int const left = wait_for_permits(); left > 0)
      warn("01000",
           (message_text<160>() << left << (left == 1 ? " call" : " calls") << " may still be permitted: requested "
                                << "before the halt, and still in progress")
               .view(),
           "To list the sessions, run: SELECT pid FROM pg_stat_activity WHERE query LIKE '%ql3_dispatch_permit%' AND "
           "state <> 'idle' AND datname = current_database() AND pid <> pg_backend_pid(); End one with "
           "pg_terminate_backend(pid).");
    commit_halt();
  });
  return uuid_datum(halt);
}

Datum unhalt_dispatch(FunctionCallInfo fcinfo) {
  require_writable("ql3_unhalt_dispatch");
  arguments const given(fcinfo);
  uuid_value const halt = given.uuid(0, "halt");
  std::string_view const reason = given.reason(1);
  bool const ended = in_session([&] {
    require_kind(operators, dispatch_kind);
    force_synchronous_commit();
    if (end_halt.write(params().add(uuid_datum(halt)).time(clock_now()).text(acting_user()).text(reason)) == 0)
      return false;
    audit({"unhalt_dispatch", dispatch_kind, uuid_text(halt), reason, "{\"halts\": true}", "{\"halts\": false}"});
    return true;
  });
  return text_datum(std::string_view(ended ? "confirmed" : "stale"));
}

}  // namespace

bool is_halted_by_hand() {
  Snapshot const snapshot = fresh_snapshot();
  bool const halted = call([&] {
    Relation const table = table_open(member_of_ours("dispatch_halts"), AccessShareLock);
    // Only halts that have not ended are in this one.
    Relation const index = open_index_of_ours("dispatch_halts_standing_idx", AccessShareLock);
    TupleTableSlot* const slot = table_slot_create(table, nullptr);
    IndexScanDesc const scan = compat::index_begin(table, index, snapshot, 0);
    index_rescan(scan, nullptr, 0, nullptr, 0);
    bool const any = index_getnext_slot(scan, ForwardScanDirection, slot);
    index_endscan(scan);
    ExecDropSingleTupleTableSlot(slot);
    index_close(index, AccessShareLock);
    table_close(table, AccessShareLock);
    return any;
  });
  release_snapshot(snapshot);
  return halted;
}

void begin_permit() {
  wait_shared_lock(lock_space::permit, 0);
  if (call([] { return count_holders(lock_space::halt); }) > 0)
    throw error(sqlstate::lock_not_available, "an operator is halting dispatch",
                "Retry with the same permit id to find out whether dispatch is halted.");
}

}  // namespace ql3::pg

QL3_FUNCTION(ql3_halt_dispatch, ql3::pg::halt_dispatch)
QL3_FUNCTION(ql3_unhalt_dispatch, ql3::pg::unhalt_dispatch)
