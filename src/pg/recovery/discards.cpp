#include "pg/recovery/discards.hpp"

#include <algorithm>

#include "core/verdict.hpp"
#include "pg/server/memory.hpp"

extern "C" {
#include "utils/datum.h"
}

namespace ql3::pg {

namespace {

// One or two discards are ordinary: the application has restarted the job during its check.
constexpr int discards_in_series = 3;
constexpr std::int64_t discard_delay_min = one_second;
constexpr std::int64_t discard_delay_max = 10 * one_second;

constinit statement add_discard{
    "SELECT CASE jsonb_typeof($1) WHEN 'object' THEN $1 ELSE jsonb_strip_nulls(jsonb_build_object('evidence', $1)) END"
    "    || jsonb_build_object('changed_column', $2, 'discarded_verdict', $3)",
    JSONBOID, TEXTOID, TEXTOID};

// The latest claims, newest first. Expiries and handovers do not interrupt a series. $3 skips the discards without a
// verdict. With a range on kind, only judgements_target_idx has the requested order, whatever the statistics are.
constinit statement select_discards{R"sql(
  SELECT changed, verdict, judged_at
    FROM (SELECT CASE WHEN result IN ('stale', 'superseded') THEN evidence ->> 'changed_column' END AS changed,
                 evidence ->> 'discarded_verdict' AS verdict, judged_at,
                 result = 'expired' OR (result = 'settled' AND evidence IS NOT NULL) AS is_unchecked
            FROM ql3.judgements WHERE kind BETWEEN $1 AND $1 AND id = $2
           ORDER BY kind DESC, judgement_id DESC LIMIT 128) AS latest
   WHERE NOT is_unchecked AND NOT ($3 AND changed IS NOT NULL AND verdict IS NULL)
)sql",
                                    TEXTOID, TEXTOID, BOOLOID};

enum class counted_claims : unsigned char { all, with_verdict };

// Set if the latest `length` such claims were all discarded.
std::optional<discard_series> latest_discards(const locked_control& job, counted_claims which, int length) {
  bool const needs_verdict = which == counted_claims::with_verdict;
  rows const found = select_discards.run(params().text(job.kind).text(job.id).boolean(needs_verdict), length);
  if (found.size() < length) return std::nullopt;
  bool was_running = false;
  for (int at = 0; at < length; ++at) {
    if (found.is_null(at, 1)) return std::nullopt;
    was_running = was_running || found.maybe_text(at, 2) == to_text(probe_verdict::running);
  }
  return discard_series{keep_text(found.text(0, 1)), found.time(0, 3), needs_verdict && !was_running};
}

}  // namespace

Datum with_discard(std::optional<Datum> evidence, const discarded_claim& claim) {
  params values;
  if (evidence) values.add(*evidence);
  else values.null();
  rows const made = add_discard.run(values.text(claim.column).text(claim.verdict));
  Datum const document = made.datum(0, 1, JSONBOID);
  return call([&] { return datumCopy(document, false, -1); });
}

std::optional<std::int64_t> delay_after_discard(const locked_control& job, const discarded_claim& claim,
                                                std::optional<std::int64_t> wanted) {
  if (!latest_discards(job, counted_claims::all, discards_in_series - 1)) return std::nullopt;
  if (!claim.verdict) return discard_delay_min;
  return std::clamp(wanted.value_or(discard_delay_max), discard_delay_min, discard_delay_max);
}

// A live worker whose heartbeat is the view's lost_at has its claims discarded too. Only verdicts tell the two apart.
std::optional<discard_series> read_discard_series(const locked_control& job) {
  std::optional<discard_series> const claims = latest_discards(job, counted_claims::all, discards_in_series);
  if (!claims) return std::nullopt;
  return latest_discards(job, counted_claims::with_verdict, discards_in_series).value_or(*claims);
}

}  // namespace ql3::pg
