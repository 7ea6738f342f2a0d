// The rows of ql3.run_recovery_controls, by key and by due time, through its indexes (table/table.hpp): no statistics
// and no planner setting have a say in it.
#pragma once

#include "core/next_owner.hpp"
#include "pg/server/arguments.hpp"
#include "pg/session/session.hpp"
#include "pg/source/reader.hpp"

namespace ql3::pg {

// Its columns by number, as the install script has them.
// clang-format off
enum control_column : int {
  control_kind = 1, control_id, control_state, control_run_id, control_status, control_created_at, control_lost_at,
  control_observed_at, control_owner, control_token_digest, control_version, control_claimed_at, control_expires_at,
  control_next_claim_at, control_due_at, control_failure_count, control_claim_mark, control_ended_digest,
  control_ended_result, control_detail, control_protocol, control_columns_end
};

inline constexpr column_type control_layout[] = {
    {"kind", TEXTOID}, {"id", TEXTOID}, {"state", TEXTOID}, {"run_id", TEXTOID}, {"status", TEXTOID},
    {"created_at", TIMESTAMPTZOID}, {"lost_at", TIMESTAMPTZOID}, {"observed_at", TIMESTAMPTZOID}, {"owner", TEXTOID},
    {"token_digest", BYTEAOID}, {"version", INT8OID}, {"claimed_at", TIMESTAMPTZOID}, {"expires_at", TIMESTAMPTZOID},
    {"next_claim_at", TIMESTAMPTZOID}, {"due_at", TIMESTAMPTZOID}, {"failure_count", INT4OID},
    {"claim_mark", INT8OID}, {"ended_digest", BYTEAOID}, {"ended_result", TEXTOID}, {"detail", TEXTOID},
    {"protocol", INT2OID}};
// clang-format on
static_assert(std::size(control_layout) == control_columns_end - 1);

// REQUIRES: inside in_session().
own_table& controls();

// A control row, mostly a locked one. Views lie in `row`.
struct locked_control {
  HeapTuple row;
  std::string_view kind;
  std::string_view id;
  control_view control;
  std::string_view run_id;
  std::optional<std::string_view> status;
  std::optional<instant> created_at;
  instant lost_at;
  instant observed_at;
  std::optional<std::string_view> owner;
  const unsigned char* token_digest;  // nullptr when absent
  std::optional<instant> claimed_at;
  std::optional<instant> due_at;
  std::optional<std::int64_t> claim_mark;
  const unsigned char* ended_digest;  // nullptr when absent
  std::optional<std::string_view> ended_result;
  std::optional<std::string_view> detail;

  bool is_incident_of(const facts& now) const noexcept { return now.same_incident(run_id, status, lost_at); }
  // Of a retry that has an owner.
  instant reservation_end() const noexcept {
    return reserved_until(control.next_claim_at, due_at.value_or(instant_min));
  }
};

using target_name = own_table::row_name;

// Locks the row if nobody else has it; never waits.
std::optional<locked_control> lock_if_free(std::string_view kind, std::string_view id);
// The row without a lock and without waiting, also while another transaction is just writing it. (An INSERT … ON
// CONFLICT would wait for that one.)
struct seen_control {
  bool is_changing;  // another open transaction inserts, changes or locks it: then there is no `row`
  std::optional<locked_control> row;
  bool is_absent() const noexcept { return !is_changing && !row; }
};
seen_control peek(std::string_view kind, std::string_view id);
// Reads the row without a lock.
std::optional<locked_control> read_control(std::string_view kind, std::string_view id);
// The rows as they are committed by now, and as this transaction left them. 40001 above READ COMMITTED where that is
// not what the transaction's snapshot shows.
bounded<std::optional<locked_control>> look_at(const bounded<target_name>& names);

// Locks, in the order given, those rows of which `wanted(at, row)` says yes, and answers which. It is asked before and,
// where the lock had to be waited for (at most 1 s; 55P03), after: a row that is not wanted is not touched and stays
// nobody's, whoever calls. `rows` are left as they were found last.
template <class Wanted>
bounded<bool> lock_wanted(const bounded<target_name>& names, bounded<std::optional<locked_control>>& rows,
                          Wanted&& wanted) {
  rows = look_at(names);
  bounded<bool> locked(names.size(), false);
  for (std::size_t at = 0; at < names.size(); ++at) {
    while (rows[at] && wanted(at, *rows[at])) {
      HeapTuple const row = rows[at]->row;
      lock_result done = controls().lock_found(row, lock_wait::skip);
      if (done == lock_result::busy)
        keep_if([&] {
          done = controls().lock_found(row, lock_wait::wait);
          if (done == lock_result::locked && !wanted(at, *rows[at])) done = lock_result::changed;
          return done == lock_result::locked;
        });
      locked[at] = done == lock_result::locked;
      if (locked[at]) break;
      rows[at] = look_at({names[at]})[0];
    }
  }
  return locked;
}
template <class Wanted>
bool lock_wanted(const target_name& name, std::optional<locked_control>& row, Wanted&& wanted) {
  bounded<std::optional<locked_control>> rows;
  auto const is_wanted = [&](std::size_t, const locked_control& found) { return wanted(found); };
  bool const locked = lock_wanted({name}, rows, is_wanted)[0];
  row = rows[0];
  return locked;
}
// The row of this tuple of the table.
locked_control read_locked(HeapTuple row);

// What a claim writes.
struct claim_stamp {
  std::string_view owner;
  const unsigned char* token_digest;
  instant observed_at;
  instant claimed_at;
  instant expires_at;
  std::int64_t mark;
};
// Inserts claimed rows for jobs that have none, and returns for which. It skips a job whose row another session has
// inserted or is inserting, and never waits.
bounded<bool> insert_claimed(std::string_view kind, const bounded<const facts*>& jobs, const claim_stamp& stamp,
                             std::int64_t version);
// A row that insert_claimed() wrote in this call, for update_claimed() or delete_control().
HeapTuple inserted_row(std::string_view kind, std::string_view id);
void update_claimed(HeapTuple row, std::string_view kind, const facts& now, const claim_stamp& stamp,
                    std::int64_t version, std::int32_t failure_count);
// For a row that this transaction inserted or locked.
void delete_control(HeapTuple row);

// What ends a claim, or moves a row without one. `due_at` empty = looked at only when listed again.
struct ending {
  state st;
  std::optional<instant> next_claim_at;
  std::optional<instant> due_at;
  std::int32_t failure_count;
  const unsigned char* ended_digest;  // nullptr: keep none
  std::string_view ended_result;
  std::optional<std::string_view> detail;
  std::optional<std::string_view> next_owner = {};  // of a retry
};
// Writes the row of a target that has none, with version 0. False, and nothing written, when there is one or another
// session is just making it.
bool insert_unclaimed(std::string_view kind, const facts& now, const ending& how);
void end_claim(const locked_control& of, const ending& how);
// The target left its source: resolved, count 0; how its last claim ended stays recognisable.
void mark_left(const locked_control& of, instant clock);
// Without `due_at` no index entry is written (HOT).
void extend_claim(const locked_control& of, instant expires_at, std::optional<instant> due_at);

}  // namespace ql3::pg
