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
constinit statement select_last_check{
    "SELECT judgement_id, coalesce(note, evidence ->> 'summary', verdict, disposition), verdict, judged_at,"
    "       CASE result WHEN 'later' THEN (evidence ->> 'waited_at')::timestamptz END FROM ql3.judgements"
    " WHERE kind = $1 AND id = $2 AND run_id = $3 AND lost_at = $4 AND result <> 'expired'"
    "   AND (disposition, result) <> ('manual', 'parked') AND (result <> 'settled' OR evidence IS NULL)"
    " ORDER BY judgement_id DESC LIMIT 1",
    TEXTOID, TEXTOID, TEXTOID, TIMESTAMPTZOID};

constinit statement select_handovers{
    "SELECT evidence ->> 'handed_to', judged_at FROM ql3.judgements"
    " WHERE kind = $1 AND id = $2 AND run_id = $3 AND lost_at = $4 AND judgement_id > $5"
    "   AND result = 'settled' AND evidence ? 'handed_to' ORDER BY judgement_id",
    TEXTOID,
    TEXTOID,
    TEXTOID,
    TIMESTAMPTZOID,
    INT8OID};

constinit statement add_wait_time{"SELECT $1 || jsonb_build_object('waited_at', $2)", JSONBOID, TIMESTAMPTZOID};

}  // namespace

std::optional<recorded_check> read_last_check(const locked_control& job) {
  rows const found = select_last_check.run(params().text(job.kind).text(job.id).text(job.run_id).time(job.lost_at));
  if (found.empty()) return std::nullopt;
  std::string_view const note = keep_text(found.text(0, 2));
  // ql3 supervise postpones a dead job whose row is locked with a plain retry, which stores no verdict.
  bool const found_dead = found.maybe_text(0, 3) == to_text(probe_verdict::not_running) || note == lock_conflict_note;
  return recorded_check{found.number(0, 1), note, found_dead, found.time(0, 4), found.maybe_time(0, 5)};
}

std::optional<recorded_handover> read_unanswered_handover(const locked_control& job,
                                                          const std::optional<recorded_check>& last) {
  rows const found = select_handovers.run(
      params().text(job.kind).text(job.id).text(job.run_id).time(job.lost_at).number(last ? last->number : 0));
  if (found.empty()) return std::nullopt;
  return recorded_handover{keep_text(found.text(found.size() - 1, 1)), found.time(0, 2)};
}

Datum handover_evidence(std::string_view host) { return object_with("handed_to", host); }

Datum with_wait_time(Datum evidence, instant waited_at) {
  rows const made = add_wait_time.run(params().add(evidence).time(waited_at));
  Datum const document = made.datum(0, 1, JSONBOID);
  return call([&] { return datumCopy(document, false, -1); });
}

}  // namespace ql3::pg
