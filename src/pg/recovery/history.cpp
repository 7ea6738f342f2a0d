#include "pg/recovery/history.hpp"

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

}  // namespace

bool repeat_judgement(const judgement& what) {
  own_table& history = judgements();
  Snapshot const snapshot = fresh_snapshot();
  HeapTuple last = history.find(snapshot, "judgements_target_idx", index_keys().text(what.id).text(what.kind), nullptr,
                                own_table::pick::last);
  // Whoever has the row, to prune it say, is not waited for.
  if (last != nullptr) last = call([&] { return history.lock_in_leaf(&last->t_self, snapshot); });
  release_snapshot(snapshot);
  if (last == nullptr) return false;
  row_columns<judgement_layout> const said(last, history);
  bool const same = said.text(judgement_run_id) == what.run_id && said.maybe_text(judgement_status) == what.status &&
                    said.time(judgement_lost_at) == what.lost_at &&
                    said.text(judgement_disposition) == what.disposition &&
                    said.text(judgement_result) == what.result && said.maybe_text(judgement_note) == what.note;
  if (!same || said.number32(judgement_times) == INT_MAX) return false;
  changes to;
  to.set(judgement_version, number_datum(what.version)).set(judgement_judged_at, time_datum(what.judged_at));
  to.set(judgement_times, Int32GetDatum(said.number32(judgement_times) + 1));
  if (what.owner) to.set(judgement_owner, text_datum(*what.owner));
  (void)history.update(last, to);
  return true;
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

namespace {

constexpr int max_vanished_default = 3;
// How far back it looks, and how many owners can be asked for.
constexpr long looked_at_max = 32;

int max_vanished_owners = max_vanished_default;

constexpr std::string_view expired = "expired";

constinit statement latest_of{
    "SELECT owner, result, version, run_id, status, lost_at FROM ql3.judgements"
    " WHERE kind = $1 AND id = $2 ORDER BY judgement_id DESC LIMIT $3",
    TEXTOID, TEXTOID, INT8OID};

}  // namespace

bool vanished_too_often(const locked_control& of, std::int32_t failure_count, instant clock) {
  boost::container::static_vector<std::string_view, looked_at_max + 1> owners;
  owners.push_back(of.owner.value_or(std::string_view{}));
  bool on_record = false;
  rows const past = latest_of.run(params().text(of.kind).text(of.id).number(looked_at_max));
  for (int at = 0; at < past.size(); ++at) {
    facts then{};
    then.lost_at = past.time(at, 6);
    if (std::optional<std::string_view> const status = past.maybe_text(at, 5)) then.status = status;
    then.run_id = past.text(at, 4);
    if (past.text(at, 2) != expired || !of.is_incident_of(then)) break;
    // A takeover that was put back has been here before.
    if (past.number(at, 3) == of.control.version) {
      on_record = true;
      continue;
    }
    std::string_view const owner = past.maybe_text(at, 1).value_or(std::string_view{});
    if (std::find(owners.begin(), owners.end(), owner) == owners.end()) owners.push_back(owner);
  }
  if (!on_record)
    write_judgement({of.kind,
                     of.id,
                     of.control.version,
                     of.owner,
                     of.run_id,
                     of.status,
                     of.lost_at,
                     to_text(disposition::retry),
                     {},
                     {},
                     {},
                     expired,
                     failure_count,
                     clock});
  return max_vanished_owners > 0 && static_cast<int>(owners.size()) >= max_vanished_owners;
}

void define_vanished_settings() {
  DefineCustomIntVariable("ql3.max_vanished_owners",
                          "Parks a job after consecutive claims by this many distinct owners expire; 0 turns it off.",
                          "This limits the damage from a job that crashes its supervisor.", &max_vanished_owners,
                          max_vanished_default, 0, looked_at_max, PGC_SUSET, 0, nullptr, nullptr, nullptr);
}

}  // namespace ql3::pg
