#include "pg/session/audit.hpp"

#include "pg/server/locks.hpp"
#include "pg/session/session.hpp"

extern "C" {
#include "commands/trigger.h"
}

namespace ql3::pg {

namespace {

constinit statement last_event{"SELECT event_id, digest FROM ql3.audit_events ORDER BY event_id DESC LIMIT 1"};

// Each of them once, by the index of targets.
constinit statement halts_without_event{
    "SELECT h.halt::pg_catalog.text, h.reason, h.actor, h.role_set, h.halted_at FROM ql3.dispatch_halts AS h"
    " WHERE NOT EXISTS (SELECT FROM ql3.audit_events AS e"
    "                    WHERE e.kind = 'dispatch' AND e.id = h.halt::pg_catalog.text AND e.action = 'halt_dispatch')"
    // The first release stored no role, and always wrote the event at once, without a kind.
    "   AND h.role_set <> ''"
    " ORDER BY h.halted_at, h.halt"};

constinit statement chain_holder{
    "SELECT pid FROM pg_catalog.pg_locks WHERE locktype = 'advisory' AND objsubid = $1 AND granted AND pid IS NOT NULL"
    "   AND database = (SELECT oid FROM pg_catalog.pg_database WHERE datname = pg_catalog.current_database())",
    INT4OID};

// The digest is that of the event as it is stored, chained to the one before. The view ql3.audit has the same
// expression: change both or neither.
constinit statement insert_event{
    "INSERT INTO ql3.audit_events (event_id, at, actor, role_set, action, kind, id, reason, before, after,"
    "  previous_digest, digest)"
    " SELECT $1, $2, $3, $4, $5, $6, $7, $8, $9::pg_catalog.jsonb, $10::pg_catalog.jsonb, $11,"
    "  pg_catalog.sha256($11 || pg_catalog.convert_to(pg_catalog.jsonb_build_array($1,"
    "    pg_catalog.to_char($2 AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS.US'), $3, $4, $5, $6, $7, $8,"
    "    $9::pg_catalog.jsonb, $10::pg_catalog.jsonb)::pg_catalog.text, pg_catalog.getdatabaseencoding()))",
    INT8OID,
    TIMESTAMPTZOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TEXTOID,
    BYTEAOID};

std::string_view role_name(Oid role) {
  char* const name = call([&] { return GetUserNameFromId(role, true); });
  return name == nullptr ? std::string_view("(dropped role)") : std::string_view(name);
}

}  // namespace

std::string_view acting_user() { return role_name(GetSessionUserId()); }
std::string_view acting_role() { return role_name(GetOuterUserId()); }

namespace {

struct done_by {
  std::string_view actor;
  std::string_view role;
  instant at;
};

// REQUIRES: the chain's lock. Whatever snapshot the caller keeps, the last event is the last one.
void write_event(const audited_act& act, const done_by& who) {
  std::int64_t id = 1;
  unsigned char previous[digest_size] = {};
  {
    rows const last = last_event.run(params(), 0, sight::latest);
    if (!last.empty()) {
      id = last.number(0, 1) + 1;
      std::string_view const digest = last.bytes(0, 2);
      std::memcpy(previous, digest.data(), digest_size);
    }
  }
  insert_event.write_one(params()
                             .number(id)
                             .time(who.at)
                             .text(who.actor)
                             .text(who.role)
                             .text(act.action)
                             .text(act.kind)
                             .text(act.id)
                             .text(act.reason)
                             .text(act.before)
                             .text(act.after)
                             .digest(previous));
}

void write_halts() {
  rows const halts = halts_without_event.run(params(), 0, sight::latest);
  for (int at = 0; at < halts.size(); ++at)
    write_event({"halt_dispatch", dispatch_kind, halts.text(at, 1), halts.text(at, 2), {}, "{\"halts\": true}"},
                {halts.text(at, 3), halts.text(at, 4), halts.time(at, 5)});
}

[[noreturn]] void refuse_for(std::int32_t pid) {
  message_text<256> hint;
  hint << "Commit or roll back in process " << pid << ", or SELECT pg_terminate_backend(" << pid
       << "). ql3.ql3_halt_dispatch(reason) does not wait for other operators.";
  throw error(sqlstate::lock_not_available, "another operator's action is not committed yet", hint.view());
}

}  // namespace

void lock_chain() {
  intend_to_write("audit_events");
  hold_while_busy();
  if (try_transaction_lock(lock_space::audit, 0)) return;
  std::int32_t pid = 0;
  {
    rows const holder = chain_holder.run(params().number32(static_cast<std::int32_t>(lock_space::audit)));
    if (!holder.empty()) pid = holder.number32(0, 1);
  }
  try {
    wait_transaction_lock(lock_space::audit, 0);
  } catch (const pg_error& raised) {
    if (raised.data->sqlerrcode != ERRCODE_LOCK_NOT_AVAILABLE || pid == 0) throw;
    refuse_for(pid);
  }
}

void audit(const audited_act& act) {
  lock_chain();
  write_halts();
  write_event(act, {acting_user(), acting_role(), clock_now()});
}

void audit_halts_if_free() {
  intend_to_write("audit_events");
  if (try_transaction_lock(lock_space::audit, 0)) write_halts();
}

namespace {

Datum refuse_change(FunctionCallInfo fcinfo) {
  if (!CALLED_AS_TRIGGER(fcinfo)) throw error("39P01", "ql3_refuse_change() must be called as a trigger");
  auto const* data = reinterpret_cast<const TriggerData*>(fcinfo->context);
  throw error(
      sqlstate::not_in_prerequisite_state,
      (message_text<160>() << "table " << RelationGetRelationName(data->tg_relation) << " is append-only").view());
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_refuse_change, ql3::pg::refuse_change)
