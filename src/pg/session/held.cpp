#include "pg/session/held.hpp"

#include <algorithm>
#include <csignal>

#include "core/elapsed.hpp"

extern "C" {
#include "storage/latch.h"
#include "tcop/tcopprot.h"
#include "utils/timeout.h"
}

namespace ql3::pg {

namespace {

int claim_transaction_timeout_ms = 5000;
// An operator's transaction may idle for so many times the limit, and the calls of any may take as long beside
// it: a minute by default.
constexpr int idle_factor = 12;

std::int64_t limit() noexcept { return std::int64_t{1000} * claim_transaction_timeout_ms; }

// What is held since a savepoint; `outer` has what was held before it.
struct hold {
  hold* outer;
  SubTransactionId level;
  const char* function;  // the first that took something for which the time is limited
  instant since;
  instant end;              // 0 = no limit
  std::int64_t for_calls;   // how much of the time within calls does not count from here on
  std::int64_t look_every;  // for a session that idles; 0 = it may
};

// The list is changed only while the timer is off.
constinit hold* present = nullptr;
constinit instant entered = 0;  // when the running call of ql3 began; 0 = none runs

constinit bool registered = false;
constinit TimeoutId limit_id{};
enum reason : int { none, time_is_over, has_only_idled };
volatile std::sig_atomic_t fired = none;

// Since when the timer has found the session idle, and the start of its last statement then.
struct idling {
  instant since;
  instant statement;
};
constinit idling idle{};

void start_timer(instant now) noexcept {
  instant at = present->end == 0 ? instant_max : present->end;
  if (present->look_every != 0) at = std::min(at, now + present->look_every);
  if (at != instant_max) enable_timeout_at(limit_id, at);
}

// The server has no hook for a session that becomes idle, so the timer looks from time to time. A background worker is
// left out: it has no client that could forget the transaction.
bool has_idled(instant now) noexcept {
  instant const statement = GetCurrentStatementStartTimestamp();
  if (debug_query_string != nullptr || MyBackendType != B_BACKEND) {
    idle = {};
  } else if (idle.statement != statement) {
    idle = {now, statement};
  } else {
    return now - idle.since >= idle_factor * present->look_every;
  }
  return false;
}

// Runs in a signal handler.
void on_timeout() {
  instant const now = GetCurrentTimestamp();
  if (present == nullptr || ProcDiePending) return;
  if (present->end != 0 && now >= present->end) fired = time_is_over;
  else if (present->look_every != 0 && has_idled(now)) fired = has_only_idled;
  else return start_timer(now);
  // As if by pg_terminate_backend(): a cancel could be caught, and does not reach a session that idles.
  InterruptPending = true;
  ProcDiePending = true;
  SetLatch(MyLatch);
}

constinit emit_log_hook_type next_emit_log = nullptr;

void reword(ErrorData* raised, char* message, const char* hint) {
  raised->sqlerrcode = ERRCODE_IDLE_IN_TRANSACTION_SESSION_TIMEOUT;
  raised->message = message;
  raised->hint = pstrdup(hint);
}

// The server's own message would say that an administrator ended the session.
void say_why(ErrorData* raised) {
  bool const is_ours = present != nullptr && raised->elevel == FATAL && raised->sqlerrcode == ERRCODE_ADMIN_SHUTDOWN;
  if (is_ours && fired == time_is_over)
    reword(raised,
           psprintf("terminating connection: its transaction was still open %s after %s()",
                    elapsed_text(present->end - present->since).c_str(), present->function),
           "Commit right after the call, and do slow work outside the transaction. ql3.claim_transaction_timeout sets "
           "the limit.");
  else if (is_ours && fired == has_only_idled)
    reword(raised,
           psprintf("terminating connection: its transaction idled for %s after a ql3 operator action",
                    elapsed_text(idle_factor * present->look_every).c_str()),
           "Commit or roll back immediately, because the transaction blocks other operators.");
  if (next_emit_log != nullptr) next_emit_log(raised);
}

void stop_timer() noexcept {
  if (registered) disable_timeout(limit_id, false);
}

// When an error reaches the backend's main loop, PostgreSQL cancels every timeout. The transaction keeps its locks if
// the error occurred inside a savepoint, so the timer has to be restarted. No hook covers all such errors: those in an
// already failed subtransaction raise no transaction event. But error recovery always resets ErrorContext, and then
// MessageContext before it reads the next command. A reset callback fires once, so these two register each other.
void on_error_context_reset(void*);
void on_next_command(void*);
constinit MemoryContextCallback error_callback{on_error_context_reset, nullptr, nullptr};
constinit MemoryContextCallback command_callback{on_next_command, nullptr, nullptr};

void watch_error_recovery() noexcept { MemoryContextRegisterResetCallback(ErrorContext, &error_callback); }

void on_error_context_reset(void*) {
  // A background worker has no such main loop.
  if (MessageContext != nullptr) MemoryContextRegisterResetCallback(MessageContext, &command_callback);
}

void on_next_command(void*) {
  watch_error_recovery();
  if (present != nullptr && entered == 0) start_timer(GetCurrentTimestamp());
}

void forget_all() noexcept {
  if (present == nullptr) return;
  stop_timer();
  present = nullptr;
}

void on_transaction_event(XactEvent event, void*) {
  switch (event) {
    case XACT_EVENT_PRE_PREPARE:
      if (present != nullptr)
        ereport(ERROR, (errcode(ERRCODE_FEATURE_NOT_SUPPORTED), errmsg("cannot PREPARE a transaction that called ql3"),
                        errhint("Use a plain COMMIT.")));
      break;
    case XACT_EVENT_PRE_COMMIT:
      // From here on the transaction waits only for the disk and the standbys. A timer that has fired ends it before
      // the commit.
      stop_timer();
      if (fired != none) CHECK_FOR_INTERRUPTS();
      forget_all();
      break;
    case XACT_EVENT_COMMIT:
    case XACT_EVENT_ABORT: forget_all(); break;
    default: break;
  }
}

void on_savepoint_event(SubXactEvent event, SubTransactionId level, SubTransactionId parent, void*) {
  if (present == nullptr || present->level != level) return;
  if (event != SUBXACT_EVENT_COMMIT_SUB && event != SUBXACT_EVENT_ABORT_SUB) return;
  stop_timer();
  hold* const outer = present->outer;
  if (event == SUBXACT_EVENT_ABORT_SUB) {
    present = outer;
  } else {
    present->level = parent;
    if (outer != nullptr && outer->level == parent) present->outer = outer->outer;
  }
  if (present != nullptr && entered == 0) start_timer(GetCurrentTimestamp());
}

// What this level of savepoints holds; it begins with what is held around it.
hold& held_here() {
  SubTransactionId const level = GetCurrentSubTransactionId();
  if (present != nullptr && present->level == level) return *present;
  present = call([&] {
    if (!registered) {
      limit_id = RegisterTimeout(USER_TIMEOUT, on_timeout);
      watch_error_recovery();
      registered = true;
    }
    auto* const made = static_cast<hold*>(MemoryContextAllocZero(TopTransactionContext, sizeof(hold)));
    if (present != nullptr) *made = *present;
    made->outer = present;
    made->level = level;
    return made;
  });
  return *present;
}

}  // namespace

void hold_to_end(const char* function) {
  hold& here = held_here();
  if (limit() == 0 || here.end != 0) return;
  here.function = function;
  here.since = entered;
  here.end = entered + limit();
  here.for_calls = idle_factor * limit();
}

void let_it_last(instant until) {
  hold& here = held_here();
  if (here.end != 0) here.end = std::max(here.end, until);
}

void hold_while_busy() { held_here().look_every = limit(); }

void hold_without_limit() { (void)held_here(); }

void enter_call() noexcept {
  if (present != nullptr) stop_timer();
  entered = GetCurrentTimestamp();
}

void leave_call() noexcept {
  instant const now = GetCurrentTimestamp();
  std::int64_t const inside = std::max<std::int64_t>(now - entered, 0);
  entered = 0;
  for (hold* each = present; each != nullptr; each = each->outer) {
    if (each->end == 0) continue;
    std::int64_t const spared = std::min(inside, each->for_calls);
    each->for_calls -= spared;
    each->since += spared;
    each->end += spared;
  }
  if (present != nullptr) start_timer(now);
}

void define_transaction_settings() {
  DefineCustomIntVariable("ql3.claim_transaction_timeout",
                          "Sets the maximum time that a transaction may hold a ql3 lock; 0 turns it off.",
                          "A safeguard against a forgotten transaction, not a fence.", &claim_transaction_timeout_ms,
                          5000, 0, INT_MAX, PGC_SUSET, GUC_UNIT_MS, nullptr, nullptr, nullptr);
  next_emit_log = emit_log_hook;
  emit_log_hook = say_why;
  RegisterXactCallback(on_transaction_event, nullptr);
  RegisterSubXactCallback(on_savepoint_event, nullptr);
}

}  // namespace ql3::pg
