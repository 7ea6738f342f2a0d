#include "pg/recovery/history.hpp"

#include "core/lock_conflict.hpp"
#include "pg/recovery/controls.hpp"
#include "pg/recovery/history_table.hpp"
#include "pg/recovery/old_history.hpp"
#include "pg/session/session.hpp"
#include "pg/table/row.hpp"

namespace ql3::pg {

namespace {

// Whether new numbers are above those of all rows: asked once a session, and again after an insert that failed.
constinit bool numbers_fit = false;

changes row_of(const judgement& what) {
  own_table& history = judgements();
  if (!numbers_fit) pass_last_judgement();
  numbers_fit = true;
  changes to;
  to.set(judgement_number, number_datum(next_identity(history.relation(), judgement_number)));
  to.text(judgement_kind, what.kind);
  to.text(judgement_id, what.id);
  to.set(judgement_version, number_datum(what.version));
  to.text(judgement_owner, what.owner);
  to.text(judgement_run_id, what.run_id);
  to.text(judgement_status, what.status);
  to.set(judgement_lost_at, time_datum(what.lost_at));
  to.text(judgement_disposition, what.disposition);
  to.text(judgement_verdict, what.verdict);
  to.text(judgement_note, what.note);
  if (what.evidence) to.set(judgement_evidence, *what.evidence);
  to.text(judgement_result, what.result);
  to.set(judgement_failure_count, Int32GetDatum(what.failure_count));
  to.set(judgement_judged_at, time_datum(what.judged_at));
  to.set(judgement_times, Int32GetDatum(1));
  to.set(judgement_protocol, Int16GetDatum(protocol_known));
  return to;
}

HeapTuple last_judgement_of(std::string_view kind, std::string_view id, Snapshot snapshot) {
  return judgements().find(snapshot, "judgements_target_idx", index_keys().text(id).text(kind), nullptr,
                           own_table::pick::last);
}

HeapTuple last_judgement_of(const locked_control& job) {
  Snapshot const snapshot = fresh_snapshot();
  HeapTuple const last = last_judgement_of(job.kind, job.id, snapshot);
  release_snapshot(snapshot);
  return last;
}

// No other settled claim has evidence.
bool is_handover_row(const row_columns<judgement_layout>& said) {
  return said.text(judgement_result) == "settled" && said.has(judgement_evidence);
}

}  // namespace

judgement judgement_of(const locked_control& claim, std::string_view disposition, std::string_view result,
                       std::int32_t failure_count, instant clock) {
  judgement what{};
  what.kind = claim.kind;
  what.id = claim.id;
  what.version = claim.control.version;
  what.owner = claim.owner;
  what.run_id = claim.run_id;
  what.status = claim.status;
  what.lost_at = claim.lost_at;
  what.disposition = disposition;
  what.result = result;
  what.failure_count = failure_count;
  what.judged_at = clock;
  return what;
}

bool repeat_judgement(const judgement& what) {
  own_table& history = judgements();
  Snapshot const snapshot = fresh_snapshot();
  HeapTuple last = last_judgement_of(what.kind, what.id, snapshot);
  // Whoever has the row, to prune it say, is not waited for.
  if (last != nullptr) last = call([&] { return history.lock_in_leaf(&last->t_self, snapshot); });
  release_snapshot(snapshot);
  if (last == nullptr) return false;
  row_columns<judgement_layout> const said(last, history);
  bool const is_handover = what.result == "settled" && what.evidence;
  bool const same =
      said.text(judgement_run_id) == what.run_id && said.maybe_text(judgement_status) == what.status &&
      said.time(judgement_lost_at) == what.lost_at && said.text(judgement_disposition) == what.disposition &&
      said.maybe_text(judgement_verdict) == what.verdict && said.text(judgement_result) == what.result &&
      is_handover_row(said) == is_handover && (is_handover || said.maybe_text(judgement_note) == what.note);
  if (!same || said.number32(judgement_times) == INT_MAX) return false;
  changes to;
  to.set(judgement_version, number_datum(what.version));
  if (!is_handover) to.set(judgement_judged_at, time_datum(what.judged_at));
  to.set(judgement_times, Int32GetDatum(said.number32(judgement_times) + 1));
  to.number32(judgement_failure_count, what.failure_count);
  if (what.evidence) to.set(judgement_evidence, *what.evidence);
  else to.clear(judgement_evidence);
  if (what.owner) to.set(judgement_owner, text_datum(*what.owner));
  (void)history.update(last, to);
  return true;
}

bool may_have_met_lock(const locked_control& job) {
  HeapTuple const last = last_judgement_of(job);
  if (last == nullptr) return false;
  row_columns<judgement_layout> const said(last, judgements());
  return said.maybe_text(judgement_note) == lock_conflict_note || is_handover_row(said);
}

bool ended_with_verdict(const locked_control& job) {
  HeapTuple const last = last_judgement_of(job);
  if (last == nullptr) return false;
  row_columns<judgement_layout> const said(last, judgements());
  return said.number(judgement_version) == job.control.version && said.has(judgement_verdict);
}

void write_judgement(const judgement& what) {
  changes const row = row_of(what);
  numbers_fit = false;
  (void)judgements().insert(row);
  numbers_fit = true;
  remove_old_history(1);
}

judgement_page::judgement_page(int most)
    : rows_(call([&] { return static_cast<changes*>(palloc(sizeof(changes) * static_cast<Size>(most))); })),
      most_(most) {}

void judgement_page::add(const judgement& what) {
  if (count_ == most_) write();
  new (&rows_[count_++]) changes(row_of(what));
}

void judgement_page::write() {
  if (count_ == 0) return;
  numbers_fit = false;
  int const written = std::exchange(count_, 0);
  judgements().insert_all(rows_, written);
  numbers_fit = true;
  remove_old_history(written);
}

}  // namespace ql3::pg
