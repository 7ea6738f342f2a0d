#include "pg/recovery/controls.hpp"

#include <algorithm>

#include "pg/recovery/cursors.hpp"
#include "pg/server/locks.hpp"
#include "pg/session/session.hpp"
#include "pg/table/key_range.hpp"
#include "pg/table/row.hpp"

namespace ql3::pg {

namespace {

// Each job of a multi-row insert takes a slot in the shared lock table, which by default has 64 per session.
constexpr std::size_t insert_group_max = 32;

void clear_claim(changes& to) {
  for (int column : {control_owner, control_token_digest, control_claimed_at, control_expires_at, control_claim_mark})
    to.clear(column);
}

void set_facts(changes& to, const facts& now, instant observed_at) {
  to.text(control_run_id, now.run_id).text(control_status, now.status).time(control_created_at, now.created_at);
  to.time(control_lost_at, now.lost_at).time(control_observed_at, observed_at);
}

void set_claim(changes& to, const claim_stamp& stamp, std::int64_t version, std::int32_t failure_count) {
  to.text(control_state, to_text(state::claimed)).text(control_owner, stamp.owner);
  to.digest(control_token_digest, stamp.token_digest).number(control_version, version);
  to.time(control_claimed_at, stamp.claimed_at).time(control_expires_at, stamp.expires_at);
  to.time(control_due_at, stamp.expires_at).number(control_claim_mark, stamp.mark);
  to.number32(control_failure_count, failure_count);
}

changes new_row(std::string_view kind, std::string_view id) {
  changes to;
  to.text(control_kind, kind).text(control_id, id).set(control_protocol, Int16GetDatum(protocol_known));
  return to;
}

void set_ending(changes& to, const ending& how) {
  to.text(control_state, to_text(how.st)).time(control_next_claim_at, how.next_claim_at);
  to.time(control_due_at, how.due_at).number32(control_failure_count, how.failure_count);
  to.text(control_detail, how.detail).text(control_owner, how.next_owner);
}

// A row that becomes due before what claims have looked at already is put before them (src/pg/README.md).
void write(HeapTuple before, std::string_view kind, const changes& to) {
  (void)controls().update(before, to);
  if (to.replaced[control_due_at - 1] && !to.nulls[control_due_at - 1])
    note_due(kind, DatumGetTimestampTz(to.values[control_due_at - 1]));
}

}  // namespace

own_table& controls() {
  static constexpr own_table::description what{"run_recovery_controls", "run_recovery_controls_pkey", control_layout,
                                               control_columns_end - 1, 2};
  return session::present().table(what);
}

locked_control read_locked(HeapTuple tuple) {
  row_columns<control_layout> const at(tuple, controls());
  // Fail closed on a row written by a later protocol.
  if (at.number16(control_protocol) > protocol_known)
    throw error(sqlstate::feature_not_supported, "a control row was written by a later version of ql3",
                "Install the library of that version, then ALTER EXTENSION ql3 UPDATE.")
        .named("other_version");
  locked_control row{};
  row.row = tuple;
  row.kind = at.text(control_kind);
  row.id = at.text(control_id);
  std::optional<state> const known = parse_state(at.text(control_state));
  if (!known) throw error(sqlstate::internal_error, "unknown state in ql3.run_recovery_controls");
  row.control.st = *known;
  row.run_id = at.text(control_run_id);
  row.status = at.maybe_text(control_status);
  row.created_at = at.maybe_time(control_created_at);
  row.lost_at = at.time(control_lost_at);
  row.observed_at = at.time(control_observed_at);
  row.owner = at.maybe_text(control_owner);
  row.token_digest = at.maybe_digest(control_token_digest);
  row.control.version = at.number(control_version);
  row.claimed_at = at.maybe_time(control_claimed_at);
  row.control.has_expires = at.has(control_expires_at);
  if (row.control.has_expires) row.control.expires_at = at.time(control_expires_at);
  row.control.has_next = at.has(control_next_claim_at);
  if (row.control.has_next) row.control.next_claim_at = at.time(control_next_claim_at);
  row.due_at = at.maybe_time(control_due_at);
  row.control.failure_count = at.number32(control_failure_count);
  if (at.has(control_claim_mark)) row.claim_mark = at.number(control_claim_mark);
  row.ended_digest = at.maybe_digest(control_ended_digest);
  row.ended_result = at.maybe_text(control_ended_result);
  row.detail = at.maybe_text(control_detail);
  return row;
}

bounded<std::optional<locked_control>> look_at(const bounded<target_name>& names) {
  own_table& table = controls();
  auto const count = static_cast<int>(names.size());
  Snapshot const latest = latest_snapshot();
  HeapTuple found[page_size_max];
  find_batch(table, latest, names, found);
  release_snapshot(latest);
  if (IsolationUsesXactSnapshot()) {
    Snapshot const own = fresh_snapshot();
    HeapTuple shown[page_size_max];
    table.find_all(own, names.data(), count, shown);
    release_snapshot(own);
    for (int at = 0; at < count; ++at)
      if ((found[at] == nullptr) != (shown[at] == nullptr) ||
          (found[at] != nullptr && !ItemPointerEquals(&found[at]->t_self, &shown[at]->t_self)))
        throw error("40001", "could not serialize access due to concurrent update", "Repeat the transaction.");
  }
  bounded<std::optional<locked_control>> rows;
  for (int at = 0; at < count; ++at)
    rows.push_back(found[at] == nullptr ? std::nullopt : std::optional(read_locked(found[at])));
  return rows;
}

std::optional<locked_control> lock_if_free(std::string_view kind, std::string_view id) {
  own_table& table = controls();
  Snapshot const snapshot = fresh_snapshot();
  HeapTuple const row = table.find_and_lock(snapshot, {kind, id});
  release_snapshot(snapshot);
  return row == nullptr ? std::nullopt : std::optional(read_locked(row));
}

seen_control peek(std::string_view kind, std::string_view id) {
  seen_control seen{};
  if (HeapTuple const row = controls().peek({kind, id}, seen.is_changing)) seen.row = read_locked(row);
  return seen;
}

std::optional<locked_control> read_control(std::string_view kind, std::string_view id) {
  own_table& table = controls();
  Snapshot const snapshot = fresh_snapshot();
  HeapTuple const row = table.find(snapshot, kind, id);
  release_snapshot(snapshot);
  return row == nullptr ? std::nullopt : std::optional(read_locked(row));
}

bounded<bool> insert_claimed(std::string_view kind, const bounded<const facts*>& jobs, const claim_stamp& stamp,
                             std::int64_t version) {
  changes common = new_row(kind, "");
  set_claim(common, stamp, version, 0);
  bounded<bool> inserted(jobs.size(), false);
  for (std::size_t first = 0; first < jobs.size(); first += insert_group_max) {
    check_for_interrupts();
    std::size_t const count = std::min(insert_group_max, jobs.size() - first);
    std::optional<brief_lock> locks[insert_group_max];
    bounded<target_name> names;
    for (std::size_t at = 0; at < count; ++at) {
      names.push_back({kind, jobs[first + at]->id});
      locks[at].emplace(lock_space::target, lock_key(kind, names[at].id));
    }
    // Under a job's lock, no other session can be between this check and its insert.
    bounded<bool> const absent = absent_keys(controls(), names);
    boost::container::static_vector<changes, insert_group_max> new_rows;
    for (std::size_t at = 0; at < count; ++at) {
      if (!locks[at]->held() || !(absent[at] || peek(kind, names[at].id).is_absent())) continue;
      new_rows.push_back(common);
      set_facts(new_rows.back().text(control_id, names[at].id), *jobs[first + at], stamp.observed_at);
      inserted[first + at] = true;
    }
    if (!new_rows.empty()) {
      controls().insert_all(new_rows.data(), static_cast<int>(new_rows.size()));
      note_due(kind, stamp.expires_at);
    }
    for (std::size_t at = 0; at < count; ++at) locks[at]->release();
  }
  return inserted;
}

HeapTuple inserted_row(std::string_view kind, std::string_view id) {
  std::optional<locked_control> const found = read_control(kind, id);
  if (!found) throw error(sqlstate::internal_error, "a control row that this call inserted is missing");
  return found->row;
}

void update_claimed(HeapTuple row, std::string_view kind, const facts& now, const claim_stamp& stamp,
                    std::int64_t version, std::int32_t failure_count) {
  changes to;
  set_facts(to, now, stamp.observed_at);
  set_claim(to, stamp, version, failure_count);
  for (int column : {control_next_claim_at, control_ended_digest, control_ended_result, control_detail})
    to.clear(column);
  write(row, kind, to);
}

void delete_control(HeapTuple row) { controls().remove(row); }

bool insert_unclaimed(std::string_view kind, const facts& now, const ending& how) {
  brief_lock key(lock_space::target, lock_key(kind, now.id));
  if (!key.held()) return false;
  bool const absent = peek(kind, now.id).is_absent();
  if (absent) {
    changes to = new_row(kind, now.id);
    set_facts(to, now, statement_time());
    set_ending(to, how);
    (void)controls().insert(to.number(control_version, 0));
    if (how.due_at) note_due(kind, *how.due_at);
  }
  key.release();
  return absent;
}

void end_claim(const locked_control& of, const ending& how) {
  changes to;
  clear_claim(to);
  set_ending(to, how);
  if (how.ended_digest != nullptr)
    to.digest(control_ended_digest, how.ended_digest).text(control_ended_result, how.ended_result);
  else to.clear(control_ended_digest).clear(control_ended_result);
  write(of.row, of.kind, to);
  if (how.next_owner && how.next_claim_at) note_due(of.kind, *how.next_claim_at, how.next_owner);
}

void mark_left(const locked_control& of, instant clock) {
  changes to;
  clear_claim(to);
  set_ending(to, {state::resolved, clock, {}, 0, nullptr, {}, {}});
  write(of.row, of.kind, to);
}

void extend_claim(const locked_control& of, instant expires_at, std::optional<instant> due_at) {
  changes to;
  to.time(control_expires_at, expires_at);
  if (due_at) to.time(control_due_at, due_at);
  write(of.row, of.kind, to);
}

}  // namespace ql3::pg
