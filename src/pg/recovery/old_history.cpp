#include "pg/recovery/old_history.hpp"

#include <algorithm>

#include "pg/recovery/controls.hpp"
#include "pg/recovery/cursors.hpp"
#include "pg/recovery/history_table.hpp"
#include "pg/server/compat.hpp"
#include "pg/session/session.hpp"
#include "pg/table/row.hpp"

namespace ql3::pg {

namespace {

constexpr int thirty_days = 30 * 24 * 60;
int keep_minutes = thirty_days;

// A page's worth of removals for each page that is written, and as much again to catch up.
constexpr int removed_max = 2 * page_size_max;

// Passing over a row is much cheaper than removing one.
constexpr int passed_per_removed = 8;
constexpr int rounds_per_retention = 10;

struct old_rows {
  HeapTuple rows[removed_max];
  int count;
  history_place next;
};

// REQUIRES: inside a leaf. In the order of their numbers, which is that of time. Rows that speak for a target which is
// looked at again and again are young at any place, as are those of a clock that was ahead: both are passed over, and
// met again in the next round.
void find_old(own_table& history, std::int64_t from, instant cutoff, instant clock, int most, old_rows& found) {
  Relation const index = open_index_of_ours("judgements_pkey", RowExclusiveLock);
  TupleTableSlot* const slot = table_slot_create(history.relation(), nullptr);
  ScanKeyData key;
  ScanKeyEntryInitialize(&key, 0, 1, BTGreaterEqualStrategyNumber, INT8OID, InvalidOid, F_INT8GE, Int64GetDatum(from));
  Snapshot const now = RegisterSnapshot(GetTransactionSnapshot());
  IndexScanDesc const scan = compat::index_begin(history.relation(), index, now, 1);
  index_rescan(scan, &key, 1, nullptr, 0);
  found.next = {from, clock};
  for (int looked = 0; found.count < most && looked < passed_per_removed * most; ++looked) {
    CHECK_FOR_INTERRUPTS();
    if (!index_getnext_slot(scan, ForwardScanDirection, slot)) {
      found.next.oldest = clock;
      break;
    }
    slot_columns<judgement_layout> const columns(slot);
    instant const judged_at = columns.time(judgement_judged_at);
    bool const is_plain = columns.number32(judgement_times) == 1 && judged_at <= clock;
    if (judged_at >= cutoff && is_plain) {
      found.next.oldest = judged_at;
      break;
    }
    found.next = {columns.number(judgement_number) + 1, instant_min};
    if (judged_at >= cutoff) continue;
    HeapTuple const row = history.lock_in_leaf(&slot->tts_tid, now);
    if (row != nullptr) found.rows[found.count++] = row;
  }
  index_endscan(scan);
  UnregisterSnapshot(now);
  ExecDropSingleTupleTableSlot(slot);
  index_close(index, NoLock);
}

}  // namespace

void remove_old_history(int written) {
  // An old snapshot would meet rows that others have removed.
  if (keep_minutes == 0 || IsolationUsesXactSnapshot()) return;
  instant const clock = clock_now();
  instant const cutoff = later(clock, -keep_minutes * one_minute);
  std::optional<std::int64_t> const from = history_older_than(cutoff);
  if (!from) return;
  own_table& history = judgements();
  auto* const found = call([] { return static_cast<old_rows*>(palloc0(sizeof(old_rows))); });
  call([&] { find_old(history, *from, cutoff, clock, std::min(2 * written, removed_max), *found); });
  for (int at = 0; at < found->count; ++at) history.remove(found->rows[at]);
  note_oldest_history(found->next, cutoff, keep_minutes * one_minute / rounds_per_retention);
}

void define_history_settings() {
  DefineCustomIntVariable("ql3.keep_history", "Sets how long history is kept; 0 keeps it until ql3_prune.",
                          "Each call that writes history deletes a few older rows.", &keep_minutes, thirty_days, 0,
                          INT_MAX, PGC_SUSET, GUC_UNIT_MIN, nullptr, nullptr, nullptr);
}

}  // namespace ql3::pg
