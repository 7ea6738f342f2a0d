#include "pg/session/transaction.hpp"

#include "pg/server/compat.hpp"
#include "pg/session/separate_role.hpp"

extern "C" {
#include "replication/syncrep.h"
}

namespace ql3::pg {

namespace {

constinit bool forced = false;
constinit bool stays_here = false;

void set_synchronous_commit(const char* value) {
  (void)set_config_option("synchronous_commit", value, PGC_USERSET, PGC_S_SESSION, GUC_ACTION_LOCAL, true, 0, false);
}

void before_commit() {
  // At the last moment: a SET LOCAL of the caller after our call would undo an earlier one. Never lowered where a step
  // was forced: remote_apply stays.
  if (forced && synchronous_commit < SYNCHRONOUS_COMMIT_REMOTE_FLUSH) set_synchronous_commit("on");
  if (!forced && stays_here && synchronous_commit > SYNCHRONOUS_COMMIT_LOCAL_FLUSH) set_synchronous_commit("local");
}

void on_transaction_event(XactEvent event, void*) {
  if (event == XACT_EVENT_PRE_COMMIT) before_commit();
  if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) forced = stays_here = false;
}

}  // namespace

void require_writable(const char* what) {
  if (call([] { return RecoveryInProgress(); }))
    throw error(sqlstate::read_only_transaction,
                (message_text<256>() << "cannot execute " << what << "() during recovery").view(),
                "Connect to the primary; target_session_attrs=read-write finds it.")
        .named("read_only");
  if (XactReadOnly)
    throw error(sqlstate::read_only_transaction,
                (message_text<256>() << "cannot execute " << what << "() in a read-only transaction").view())
        .named("read_only");
}

void require_read_committed(const char* what) {
  if (!IsolationUsesXactSnapshot()) return;
  std::string_view remedy = "Call it outside this transaction, or after BEGIN ISOLATION LEVEL READ COMMITTED.";
  if (DefaultXactIsoLevel >= XACT_REPEATABLE_READ)
    remedy = separate_role_remedy("default_transaction_isolation", "'read committed'");
  throw error(sqlstate::invalid_transaction_state,
              (message_text<256>() << what << "() needs isolation level read committed, not "
                                   << (XactIsoLevel == XACT_SERIALIZABLE ? "serializable" : "repeatable read"))
                  .view(),
              remedy);
}

std::int64_t transaction_mark(bool assign) {
  std::uint64_t const id = assign ? call([] { return U64FromFullTransactionId(GetTopFullTransactionId()); })
                                  : U64FromFullTransactionId(GetTopFullTransactionIdIfAny());
  if (id == 0) return 0;
  std::uint64_t const parts[2] = {id, GetSystemIdentifier()};
  std::int64_t const mark = static_cast<std::int64_t>(
      hash_bytes_extended(reinterpret_cast<const unsigned char*>(parts), sizeof parts, 0x716c33));
  return mark == 0 ? 1 : mark;
}

std::uint32_t live_timeline() { return compat::insertion_timeline(); }

void force_synchronous_commit() {
  hold_without_limit();
  call([] { ForceSyncCommit(); });
  forced = true;
}

void commit_without_standbys() {
  call([] { ForceSyncCommit(); });
  stays_here = true;
}

void watch_commits() { RegisterXactCallback(on_transaction_event, nullptr); }

}  // namespace ql3::pg
