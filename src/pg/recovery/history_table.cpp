#include "pg/recovery/history_table.hpp"

#include "pg/recovery/controls.hpp"
#include "pg/server/compat.hpp"
#include "pg/server/locks.hpp"
#include "pg/session/session.hpp"
#include "pg/table/row.hpp"

extern "C" {
#include "commands/trigger.h"
}

namespace ql3::pg {

own_table& judgements() {
  static constexpr own_table::description what{"judgements", "judgements_pkey", judgement_layout,
                                               judgement_columns_end - 1, 1};
  return session::present().table(what);
}

namespace {

// Others may take numbers while the sequence is moved: it must not go back behind theirs.
constexpr std::int64_t room = 10'000;

constinit statement move_numbers{"SELECT pg_catalog.setval('ql3.judgements_judgement_id_seq'::pg_catalog.regclass, $1)",
                                 INT8OID};

std::int64_t last_judgement(own_table& history) {
  Snapshot const snapshot = fresh_snapshot();
  HeapTuple const last = history.find(snapshot, "judgements_pkey", {}, nullptr, own_table::pick::last);
  release_snapshot(snapshot);
  if (last == nullptr) return 0;
  return row_columns<judgement_layout>(last, history).number(judgement_number);
}

// The rows that CREATE EXTENSION makes are each server's own.
Datum keep_own_rows(FunctionCallInfo fcinfo) {
  if (!CALLED_AS_TRIGGER(fcinfo)) throw error("39P01", "ql3_keep_own_rows() must be called as a trigger");
  return PointerGetDatum(static_cast<void*>(nullptr));
}

}  // namespace

void pass_last_judgement() {
  own_table& history = judgements();
  // In this order: what was numbered before is below the next number, or the sequence knows nothing of it.
  auto is_behind = [&] {
    std::int64_t const last = last_judgement(history);
    return next_identity(history.relation(), judgement_number) <= last;
  };
  while (is_behind()) {
    check_for_interrupts();
    brief_lock moving(lock_space::numbers, 0);
    if (!moving.held()) continue;  // another session is at it, for a moment
    if (is_behind()) (void)move_numbers.run(params().number(last_judgement(history) + room));
    moving.release();
  }
}

}  // namespace ql3::pg
QL3_FUNCTION(ql3_keep_own_rows, ql3::pg::keep_own_rows)
