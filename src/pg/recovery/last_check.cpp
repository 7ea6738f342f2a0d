#include "pg/recovery/last_check.hpp"

#include "core/lock_conflict.hpp"
#include "core/verdict.hpp"
#include "pg/recovery/conclusion.hpp"

extern "C" {
#include "utils/datum.h"
}

namespace ql3::pg {

namespace {

// A claim that expired, was parked for expiring too often, or handed the job over, checked nothing.
// A caller cannot supply the evidence of the results settled and later.
// The scan also stops at another incident, because a scheduled job keeps its ID for thousands of runs.
// With a range on kind, only judgements_target_idx has the requested order, whatever the statistics are.
constinit statement select_last_check{
    "SELECT judgement_id, coalesce(note, evidence ->> 'summary', verdict, disposition), verdict, judged_at,"
    "       CASE result WHEN 'later' THEN (evidence ->> 'waited_at')::timestamptz END,"
    "       (run_id, lost_at) IS DISTINCT FROM ($3, $4), result = 'concluded' FROM ql3.judgements"
    " WHERE kind BETWEEN $1 AND $1 AND id = $2"
    "   AND ((run_id, lost_at) IS DISTINCT FROM ($3, $4) OR (result <> 'expired'"
    "        AND (disposition, result) <> ('manual', 'parked') AND (result <> 'settled' OR evidence IS NULL)))"
    " ORDER BY kind DESC, judgement_id DESC LIMIT 1",
    TEXTOID, TEXTOID, TEXTOID, TIMESTAMPTZOID};

constinit statement select_handovers{
    "SELECT evidence ->> 'handed_to', judged_at FROM ql3.judgements"
    " WHERE kind BETWEEN $1 AND $1 AND id = $2 AND run_id = $3 AND lost_at = $4 AND judgement_id > $5"
    "   AND result = 'settled' AND evidence ? 'handed_to' ORDER BY kind, judgement_id",
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TIMESTAMPTZOID,
    INT8OID};

constinit statement add_wait_time{"SELECT $1 || jsonb_build_object('waited_at', $2)", JSONBOID, TIMESTAMPTZOID};

// The row at which the backward scan of a job's history stopped.
struct history_stop {
  std::int64_t number = 0;
  std::optional<recorded_check> check = {};
};

history_stop scan_to_last_check(const locked_control& job) {
  rows const found = select_last_check.run(params().text(job.kind).text(job.id).text(job.run_id).time(job.lost_at));
  if (found.empty()) return {};
  bool const is_other_incident = found.boolean(0, 6);
  if (is_other_incident) return {found.number(0, 1)};
  std::string_view const note = keep_text(found.text(0, 2));
  // ql3 supervise postpones a dead job whose row is locked with a plain retry, which stores no verdict.
  bool const found_dead = found.maybe_text(0, 3) == to_text(probe_verdict::not_running) || note == lock_conflict_note;
  return {found.number(0, 1),
          recorded_check{note, found_dead, found.time(0, 4), found.maybe_time(0, 5), found.boolean(0, 7)}};
}

}  // namespace

std::optional<recorded_check> read_last_check(const locked_control& job) { return scan_to_last_check(job).check; }

incident_history read_incident_history(const locked_control& job) {
  history_stop const stop = scan_to_last_check(job);
  rows const found =
      select_handovers.run(params().text(job.kind).text(job.id).text(job.run_id).time(job.lost_at).number(stop.number));
  if (found.empty()) return {stop.check, std::nullopt};
  return {stop.check, recorded_handover{keep_text(found.text(found.size() - 1, 1)), found.time(0, 2)}};
}

Datum handover_evidence(std::string_view host) { return object_with("handed_to", host); }

Datum with_wait_time(Datum evidence, instant waited_at) {
  rows const made = add_wait_time.run(params().add(evidence).time(waited_at));
  Datum const document = made.datum(0, 1, JSONBOID);
  return call([&] { return datumCopy(document, false, -1); });
}

}  // namespace ql3::pg
