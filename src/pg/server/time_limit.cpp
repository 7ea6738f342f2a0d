#include "pg/server/time_limit.hpp"

#include <algorithm>
#include <csignal>

extern "C" {
#include "storage/latch.h"
#include "storage/proc.h"
#include "utils/timeout.h"
}

namespace ql3::pg {

namespace {

constinit bool registered = false;
constinit TimeoutId limit_id{};
constinit time_limit::remainder innermost{};  // outside the signal handler, changed only while the timer is off

enum fired_by : int { not_fired, fired_by_time, fired_by_lock_waits };
volatile std::sig_atomic_t has_fired = not_fired;
// Whether the server has turned the limit's cancel into an error. A limit that fires while a user's cancel is
// unwinding has not caused that error, and its own cancel is still pending at the rollback.
constinit bool was_served = false;

// The server has no hook for lock waits, so they are sampled.
constexpr std::int64_t lock_sample_period = 10'000;

void start_limit_timer() noexcept {
  TimestampTz const next_sample = innermost.lock_wait > 0 ? innermost.sampled_at + lock_sample_period : instant_max;
  enable_timeout_at(limit_id, std::min(innermost.end, next_sample));
}

fired_by sample_lock_wait() noexcept {
  TimestampTz const now = GetCurrentTimestamp();
  std::int64_t const passed = std::max<std::int64_t>(now - std::exchange(innermost.sampled_at, now), 0);
  if (MyProc->waitLock != nullptr) {
    innermost.end = later(innermost.end, passed);
    innermost.lock_wait -= passed;
    if (innermost.lock_wait <= 0) return fired_by_lock_waits;
  }
  return now >= innermost.end ? fired_by_time : not_fired;
}

void cancel() noexcept {
  InterruptPending = true;
  QueryCancelPending = true;
}

// Runs in a signal handler.
void on_timeout() {
  // A cancel of the user is already pending: it must not be taken for ours.
  if (QueryCancelPending) return enable_timeout_after(limit_id, 10);
  fired_by const cause = innermost.lock_wait > 0 ? sample_lock_wait() : fired_by_time;
  if (cause == not_fired) return start_limit_timer();
  has_fired = cause;
  cancel();
  SetLatch(MyLatch);
}

// The server's own timeouts raise the same flag as a cancel. One can expire after the limit's cancel was served,
// because postgres_fdw's rollback comes first and may wait for seconds.
bool is_plain_cancel_pending() noexcept {
  return QueryCancelPending && !get_timeout_indicator(STATEMENT_TIMEOUT, false) &&
         !get_timeout_indicator(LOCK_TIMEOUT, false);
}

// Who catches the cancel has rolled back a subtransaction for it, and meets the next cancel right behind: otherwise the
// code could go on for ever.
void on_savepoint_event(SubXactEvent event, SubTransactionId, SubTransactionId, void*) {
  if (event != SUBXACT_EVENT_ABORT_SUB || has_fired == not_fired) return;
  if (!is_plain_cancel_pending()) was_served = true;
  cancel();
}

void register_once() {
  if (registered) return;
  limit_id = RegisterTimeout(USER_TIMEOUT, on_timeout);
  registered = true;
  RegisterSubXactCallback(on_savepoint_event, nullptr);
}

}  // namespace

time_limit::time_limit(int milliseconds, int lock_wait_ms) {
  if (milliseconds <= 0 && lock_wait_ms <= 0) return;
  if (!registered) call([] { register_once(); });
  if (innermost.end != 0) disable_timeout(limit_id, false);
  is_armed_ = true;
  TimestampTz const now = GetCurrentTimestamp();
  TimestampTz const end = milliseconds > 0 ? TimestampTzPlusMilliseconds(now, milliseconds) : instant_max;
  outer_ = std::exchange(innermost, {end, std::int64_t{1000} * lock_wait_ms, now});
  outer_fired_ = has_fired;
  has_fired = not_fired;
  was_served = false;
  start_limit_timer();
}

void time_limit::disarm() noexcept {
  if (!is_armed_) return;
  disable_timeout(limit_id, false);
  is_armed_ = false;
  fired_ = has_fired;
  if (fired_ != not_fired) QueryCancelPending = false;
  has_fired = outer_fired_;
  // No limit begins while an error unwinds, so an outer one that had fired by then came before any user's cancel.
  was_served = outer_fired_ != not_fired;
  innermost = outer_;
  if (innermost.end != 0) start_limit_timer();
}

bool time_limit::ran_out() const noexcept { return (is_armed_ ? has_fired : fired_) != not_fired; }

bool time_limit::ran_out_waiting() const noexcept { return (is_armed_ ? has_fired : fired_) == fired_by_lock_waits; }

bool time_limit::caused(const ErrorData* raised) const noexcept {
  // statement_timeout raises the same SQLSTATE, with another message.
  return ran_out() && was_served && raised->sqlerrcode == ERRCODE_QUERY_CANCELED && raised->message_id != nullptr &&
         std::strcmp(raised->message_id, "canceling statement due to user request") == 0;
}

}  // namespace ql3::pg
