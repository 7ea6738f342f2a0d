// ql3_test_reset, ql3_test_advance and ql3_test_lose_outcome. Their statements are here, and not in functions of the
// schema, so that no unguarded copy of them exists in production.
#include "pg/dispatch/attempt_row.hpp"
#include "pg/dispatch/last_permit.hpp"
#include "pg/dispatch/lineage.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/session/session.hpp"
#include "pg/session/test_database.hpp"

namespace ql3::pg {

namespace {

// A running supervisor locks these tables in another order. Giving way long before deadlock_timeout spares it an error.
constexpr const char* each_lock_wait = "50ms";
constexpr std::int64_t all_lock_waits = 5 * one_second;

constinit statement lock_records{R"sql(
  LOCK ql3.run_recovery_controls, ql3.recovery_pages, ql3.judgements, ql3.sweep_places, ql3.recovery_kinds,
       ql3.recovery_sources, ql3.supervisor_presence, ql3.worker_checks, ql3.worker_sightings, ql3.dispatches,
       ql3.dispatch_tombstones, ql3.dispatch_lineage, ql3.dispatch_halts, ql3.dispatch_confirmations, ql3.audit_events
    IN EXCLUSIVE MODE
)sql"};

// Sources and profiles belong to the application's schema, and stay.
constinit statement delete_records{R"sql(
  DELETE FROM ql3.run_recovery_controls;
  DELETE FROM ql3.recovery_pages;
  DELETE FROM ql3.judgements;
  DELETE FROM ql3.sweep_places;
  DELETE FROM ql3.supervisor_presence;
  DELETE FROM ql3.worker_checks;
  DELETE FROM ql3.worker_sightings;
  DELETE FROM ql3.dispatches;
  DELETE FROM ql3.dispatch_tombstones;
  DELETE FROM ql3.dispatch_halts;
  DELETE FROM ql3.dispatch_lineage;
  UPDATE ql3.recovery_kinds
     SET version_floor = 0, pruned_to = NULL, paused_at = NULL, paused_by = NULL, paused_reason = NULL
   WHERE version_floor <> 0 OR pruned_to IS NOT NULL OR paused_at IS NOT NULL
)sql"};

// Triggers guard these tables.
constinit statement delete_audit_log{"DELETE FROM ql3.audit_events; DELETE FROM ql3.dispatch_confirmations"};
constinit statement end_runs{R"sql(
  UPDATE ql3_ledger.run_attempts SET status = 'lost', ended_at = now() WHERE ended_at IS NULL;
  UPDATE ql3_ledger.runs SET status = 'lost', ended_at = now() WHERE ended_at IS NULL
)sql"};

// With triggers enabled, so that the application's foreign keys are enforced. Attempts and events go with their runs.
constinit statement delete_ended_runs{"DELETE FROM ql3_ledger.runs"};

constinit statement select_guarded{R"sql(
  SELECT EXISTS (SELECT FROM ql3.audit_events) OR EXISTS (SELECT FROM ql3.dispatch_confirmations),
         EXISTS (SELECT FROM pg_extension WHERE extname = 'ql3_ledger')
)sql"};

// A job's lost_at is a copy of its source's, so it moves only for the source that is ql3's own.
constinit statement age_records{R"sql(
  WITH span (length) AS (SELECT $1 * interval '1 us'),
  controls AS (
    UPDATE ql3.run_recovery_controls
       SET observed_at = observed_at - length, claimed_at = claimed_at - length, expires_at = expires_at - length,
           next_claim_at = next_claim_at - length, due_at = due_at - length,
           created_at = CASE kind WHEN 'dispatch' THEN created_at - length ELSE created_at END,
           lost_at = CASE kind WHEN 'dispatch' THEN lost_at - length ELSE lost_at END FROM span),
  batches AS (
    UPDATE ql3.recovery_pages
       SET claimed_at = claimed_at - length, forget_after = forget_after - length, over_seen_at = over_seen_at - length,
           cursor_kinds = '{}', cursor_lost_at = '{}', cursor_ids = '{}' FROM span),
  history AS (
    UPDATE ql3.judgements
       SET judged_at = judged_at - length,
           lost_at = CASE kind WHEN 'dispatch' THEN lost_at - length ELSE lost_at END FROM span)
  UPDATE ql3.dispatches
     SET claimed_at = claimed_at - length, permitted_at = permitted_at - length, observe_at = observe_at - length,
         concluded_at = concluded_at - length FROM span
)sql",
                                INT8OID};

constinit statement erase_outcome{R"sql(
  UPDATE ql3.dispatches
     SET state = 'claimed', writer_outcome = NULL, concluded_at = NULL, detail = NULL,
         observe_at = clock_timestamp() + observe_after * interval '1 us'
   WHERE request_uid = $1 AND item = $2 AND state <> 'released' AND permit_digest IS NOT NULL
     AND writer_outcome IS NOT NULL AND judged_outcome IS NULL AND override_outcome IS NULL AND NOT contradicted
)sql",
                                  TEXTOID, TEXTOID};

// Cursors and low-water marks, in shared memory or in a session, are void once their source has another generation.
// Generations are odd.
constinit statement renew_generations{"UPDATE ql3.recovery_sources SET generation = generation + 2"};

constinit statement select_overrides{R"sql(
  SELECT FROM pg_db_role_setting, unnest(setconfig) AS setting
   WHERE setdatabase IN (0, (SELECT oid FROM pg_database WHERE datname = current_database()))
     AND setrole IN (0, (SELECT oid FROM pg_roles WHERE rolname = session_user)) AND setting ILIKE 'ql3.testing=%'
)sql"};

// Before the library is loaded, the server accepts "off" for a database. It hides the server's value from ql3 doctor,
// but only lasts until a reload, so it must protect the database in another way.
void require_no_override(const char* what) {
  if (select_overrides.run(params()).empty()) return;
  throw error(sqlstate::insufficient_privilege,
              (message_text<128>() << what << "() is disabled, because this database or role sets ql3.testing").view(),
              "If this is a test database, remove that setting. Only the server's configuration can turn it on.");
}

// After an error, the rollback restores the setting.
template <class Body>
void with_setting(const char* name, const char* value, Body body) {
  int const level = NewGUCNestLevel();
  call([&] { set_local(name, value, GUC_ACTION_SAVE); });
  body();
  call([&] { AtEOXact_GUC(true, level); });
}

bool try_to_lock_records() {
  try {
    keep_if([] {
      with_setting("lock_timeout", each_lock_wait, [] { lock_records.write(params()); });
      return true;
    });
    return true;
  } catch (const pg_error& raised) {
    if (raised.data->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE) throw;
    return false;
  }
}

void lock_all_records() {
  instant const end = later(clock_now(), all_lock_waits);
  while (!try_to_lock_records())
    if (clock_now() >= end)
      throw error(sqlstate::lock_not_available, "another transaction has kept a lock on the tables of ql3 for 5 s",
                  "A test has called ql3 in a transaction that is still open. Commit it or roll it back first.");
}

template <class Body>
Datum in_test_database(const char* what, Body body) {
  require_writable(what);
  require_test_database(what);
  bool const commits_alone = is_first_of_its_transaction();
  in_session([&] {
    granted_kinds(runtime).require_every();
    require_no_override(what);
    if (!commits_alone)
      throw error(sqlstate::active_sql_transaction,
                  (message_text<128>() << what << "() cannot run inside a transaction block").view(),
                  "Other connections must see its effect. Send it alone, on a connection in autocommit mode. See "
                  "docs/5-extend/testing.md.");
    require_read_committed(what);
    hold_to_end(what);
    lock_all_records();
    body();
    renew_generations.write(params());
  });
  return Datum(0);
}

void delete_guarded_records() {
  rows const found = select_guarded.run(params());
  bool const has_audit_log = found.boolean(0, 1);
  bool const has_ledger = found.boolean(0, 2);
  // A change of this setting discards all plans of the session.
  if (!has_audit_log && !has_ledger) return;
  with_setting("session_replication_role", "replica", [&] {
    delete_audit_log.write(params());
    if (has_ledger) end_runs.write(params());
  });
  if (has_ledger) delete_ended_runs.write(params());
}

Datum test_reset(FunctionCallInfo) {
  return in_test_database("ql3_test_reset", [] {
    delete_records.write(params());
    delete_guarded_records();
    ensure_lineage_row(read_live_lineage());  // so that a copy of this database halts, like any other
    forget_last_permit();                     // or the next restart would take its deletion for a lost commit
  });
}

Datum test_advance(FunctionCallInfo fcinfo) {
  std::int64_t const length = check_older_than(arguments(fcinfo).length(0, "duration"), "duration");
  return in_test_database("ql3_test_advance", [&] { age_records.write(params().number(length)); });
}

Datum test_lose_outcome(FunctionCallInfo fcinfo) {
  item_name const name = read_item(arguments(fcinfo));
  return in_test_database("ql3_test_lose_outcome", [&] {
    if (erase_outcome.write(params().text(name.request_uid).text(name.item)) > 0) return;
    throw error(sqlstate::undefined_object,
                (message_text<512>() << "item " << quoted{name.item} << " of request " << quoted{name.request_uid}
                                     << " has no outcome that only its caller has stored")
                    .view(),
                "Run the action first, in this database.");
  });
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_test_reset, ql3::pg::test_reset)
QL3_FUNCTION(ql3_test_advance, ql3::pg::test_advance)
QL3_FUNCTION(ql3_test_lose_outcome, ql3::pg::test_lose_outcome)
