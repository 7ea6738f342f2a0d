#include "pg/dispatch/prune.hpp"

#include <algorithm>

#include "pg/dispatch/attempts.hpp"
#include "pg/dispatch/tombstones.hpp"
#include "pg/server/memory.hpp"

namespace ql3::pg {

namespace {

constexpr int items_max = 1000;
constexpr int window = 128;

constinit statement decided_rows{
    "SELECT attempt, concluded_at FROM ql3.dispatches"
    " WHERE state IN ('succeeded', 'failed', 'not_sent', 'released') AND concluded_at < $1"
    "   AND (concluded_at, attempt) > ($2, $3) ORDER BY concluded_at, attempt LIMIT $4",
    TIMESTAMPTZOID, TIMESTAMPTZOID, UUIDOID, INT8OID};

constexpr int spent_kept = 10'000;
constexpr int spent_removed = 4;

constinit statement surplus_tokens{
    "SELECT attempt FROM ql3.dispatches WHERE action IS NULL AND NOT disagrees ORDER BY concluded_at DESC"
    " OFFSET $1 LIMIT $2",
    INT8OID, INT8OID};

bool is_spent(const attempt_row& row) { return !row.action && !facts_disagree(row.facts); }

// Undecided attempts stay, and so do those that a person has to look at: with facts that disagree, or two that count
// for one item. Spent tokens stay too; there is a limit on their number (forget_spent_tokens).
bool may_bury(const item_name& name, const attempt_row& row, instant cutoff) {
  if (is_spent(row)) return false;
  dispatch_state const st = state_of(row.facts);
  if (st == dispatch_state::claimed || st == dispatch_state::unknown || facts_disagree(row.facts)) return false;
  if (!row.concluded_at || *row.concluded_at >= cutoff) return false;
  return st == dispatch_state::released || count_unreleased(name) == 1;
}

}  // namespace

void forget_spent_tokens() {
  rows const surplus = surplus_tokens.run(params().number(spent_kept).number(spent_removed));
  for (int at = 0; at < surplus.size(); ++at)
    (void)change_if_free(
        surplus.uuid(at, 1), [](const item_name&, const attempt_row& row) { return is_spent(row); },
        [](const item_name&, const attempt_row& row) { dispatches().remove(row.row); });
}

int prune_dispatches(instant cutoff, int most) {
  most = std::min(most, items_max);
  int removed = 0;
  instant after_time = instant_min;
  uuid_value after{};
  while (removed < most) {
    scratch step;
    rows const found =
        decided_rows.run(params().time(cutoff).time(after_time).add(uuid_datum(after)).number(window), window);
    for (int at = 0; at < found.size() && removed < most; ++at) {
      check_for_interrupts();
      after = found.uuid(at, 1);
      after_time = found.time(at, 2);
      bool const is_buried = change_if_free(
          after, [&](const item_name& name, const attempt_row& row) { return may_bury(name, row, cutoff); },
          [](const item_name& name, const attempt_row& row) { bury(name, row, clock_now()); });
      if (is_buried) ++removed;
    }
    if (found.size() < window) break;
  }
  return removed;
}

}  // namespace ql3::pg
