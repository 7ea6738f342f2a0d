// ql3_prune and ql3_forget.
#include "pg/dispatch/last_permit.hpp"
#include "pg/dispatch/prune.hpp"
#include "pg/dispatch/tombstones.hpp"
#include "pg/recovery/past_pages.hpp"
#include "pg/recovery/prune.hpp"
#include "pg/server/locks.hpp"
#include "pg/session/audit.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

constexpr int forget_max = 10'000;

// The oldest rows by number. That is their order in time, except for rows written after the clock was set back and for
// those that count repeated judgements (repeat_judgement). So no index on the time is needed, and the work is bounded.
constinit statement prune_history{
    "DELETE FROM ql3.judgements WHERE judgement_id IN"
    " (SELECT oldest.judgement_id"
    "    FROM (SELECT judgement_id, judged_at FROM ql3.judgements ORDER BY judgement_id LIMIT $2 + 10000) AS oldest"
    "   WHERE oldest.judged_at < $1 ORDER BY oldest.judgement_id LIMIT $2)",
    TIMESTAMPTZOID, INT8OID};

std::int64_t prune_rows(std::int64_t older_than, int batch) {
  granted_kinds const mine(operators);
  mine.require_some();
  intend_to_write("recovery_kinds", "dispatches", "dispatch_tombstones", "recovery_pages", "judgements");
  if (!try_transaction_lock(lock_space::prune, 0))
    throw error(sqlstate::lock_not_available, "another prune is in progress",
                "Retry after the other call has finished.");
  instant const clock = clock_now();
  instant const cutoff = later(clock, -older_than);
  int left = batch;
  auto count = [&](int removed) {
    left -= removed;
    return removed;
  };
  // In the lock order: control rows, items, audit chain.
  int controls = count(prune_controls(mine, cutoff, left, control_search::nearby));
  int const dispatches = left > 0 && mine.has(dispatch_kind) ? count(prune_dispatches(cutoff, left)) : 0;
  int const pages = left > 0 ? count(forget_old_pages(clock, left, true)) : 0;
  // The history is pruned in the order of time, for all kinds together: there is no index by kind and time. So only
  // roles that have every kind prune it.
  int const history =
      left > 0 && mine.every() ? count(static_cast<int>(prune_history.write(params().time(cutoff).number(left)))) : 0;
  // Last, so that the calls of one run do not each walk past all recent rows.
  if (left == batch) controls = count(prune_controls(mine, cutoff, left, control_search::whole));
  int const removed = batch - left;
  if (removed > 0) {
    message_text<256> after;
    after << "{\"older_than_us\": " << older_than << ", \"controls\": " << controls
          << ", \"dispatches\": " << dispatches << ", \"pages\": " << pages << ", \"judgements\": " << history << "}";
    audit({"prune", {}, {}, {}, {}, after.view()});
  }
  return removed;
}

Datum prune(FunctionCallInfo fcinfo) {
  require_writable("ql3_prune");
  arguments const given(fcinfo);
  std::int64_t const older_than = check_older_than(given.length(0, "older_than"));
  std::int32_t const batch = given.number32(1, "batch");
  check_batch(batch);
  return number_datum(in_session([&] {
    hold_while_busy();
    return prune_rows(older_than, batch);
  }));
}

Datum forget(FunctionCallInfo fcinfo) {
  require_writable("ql3_forget");
  arguments const given(fcinfo);
  std::string_view const request_uid = given.text(0, "request_uid");
  check_id(request_uid, "request_uid");
  std::string_view const reason = given.reason(1);
  return number_datum(in_session([&] {
    require_kind(operators, dispatch_kind);
    intend_to_write("dispatch_tombstones");
    // Waits for a transaction that is writing an attempt of this request, so that it is counted below.
    wait_transaction_lock(lock_space::request, request_key(request_uid));
    if (has_attempts(request_uid))
      throw error(
          sqlstate::object_in_use,
          (message_text<256>() << "request " << quoted{request_uid} << " has attempts that are not pruned").view(),
          "Run ql3.ql3_prune(older_than) first. Attempts that are claimed, unknown or in conflict cannot be pruned.");
    forget_permit(request_uid);
    std::int64_t const removed = remove_tombstones(request_uid, forget_max);
    if (removed > 0) {
      message_text<64> after;
      after << "{\"tombstones\": " << removed << "}";
      audit({"forget", dispatch_kind, request_uid, reason, {}, after.view()});
    } else {
      release_lock(lock_space::request, request_key(request_uid), ExclusiveLock);
    }
    return removed;
  }));
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_prune, ql3::pg::prune)
QL3_FUNCTION(ql3_forget, ql3::pg::forget)
