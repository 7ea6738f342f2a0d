#include "pg/recovery/expiries.hpp"

#include <algorithm>

#include "pg/recovery/history.hpp"

namespace ql3::pg {

namespace {

constexpr int max_vanished_default = 3;
// How far back it looks, and how many owners can be asked for.
constexpr long looked_at_max = 32;

int max_vanished_owners = max_vanished_default;

constexpr std::string_view expired = "expired";

// Of the expiries, only those of a batch with several jobs have a note.
constinit statement latest_of{
    "SELECT owner, result, version, run_id, status, lost_at, note IS NULL FROM ql3.judgements"
    " WHERE kind = $1 AND id = $2 ORDER BY judgement_id DESC LIMIT $3",
    TEXTOID, TEXTOID, INT8OID};

constinit statement select_batch_of_one{
    "SELECT 1 FROM ql3.recovery_pages WHERE token_digest = $1 AND cardinality(target_ids) = 1", BYTEAOID};

// The claims of one incident that expired in a row, up to the present one.
struct expiry_series {
  int length = 1;
  bool is_on_record = false;  // a takeover that was put back has recorded the present one
  boost::container::static_vector<std::string_view, looked_at_max + 1> sole_owners;  // distinct; held no other job
};

expiry_series read_expiries(const locked_control& of, bool was_alone) {
  expiry_series series;
  auto& owners = series.sole_owners;
  if (was_alone) owners.push_back(of.owner.value_or(std::string_view{}));
  rows const past = latest_of.run(params().text(of.kind).text(of.id).number(looked_at_max));
  for (int at = 0; at < past.size(); ++at) {
    facts const then{of.id, past.text(at, 4), past.maybe_text(at, 5), {}, past.time(at, 6), {}};
    if (past.text(at, 2) != expired || !of.is_incident_of(then)) break;
    if (past.number(at, 3) == of.control.version) {
      series.is_on_record = true;
      continue;
    }
    ++series.length;
    std::string_view const owner = past.maybe_text(at, 1).value_or("");
    if (past.boolean(at, 7) && std::find(owners.begin(), owners.end(), owner) == owners.end())
      owners.push_back(keep_text(owner));
  }
  return series;
}

expiry_result decide_expiry(const expiry_series& series, bool was_alone, std::int32_t failures,
                            std::optional<std::int32_t> max_failures) {
  // A deploy that kills a supervisor must not use up the max_failures of its whole batch.
  expiry_result result{was_alone || !max_failures ? add_failure(failures) : failures, suspicion::none, {}};
  // One expiry is an ordinary death of a supervisor, after which batches stay full.
  bool const may_park = max_failures || max_vanished_owners > 0;
  if (may_park && series.length > 1) result.suspected = was_alone ? suspicion::tried : suspicion::untried;
  if (!was_alone) return result;
  if (exhausted(result.failure_count, max_failures))
    result.reason_to_park = "owner vanished: expired claims reached max_failures";
  else if (max_vanished_owners > 0 && static_cast<int>(series.sole_owners.size()) >= max_vanished_owners)
    result.reason_to_park =
        "owner vanished: the claims of several owners in a row expired, so the job may be crashing them";
  return result;
}

}  // namespace

expiry_result record_expiry(const locked_control& of, std::optional<std::int32_t> max_failures) {
  bool const was_alone = !select_batch_of_one.run(params().digest(of.token_digest)).empty();
  expiry_series const series = read_expiries(of, was_alone);
  expiry_result const result = decide_expiry(series, was_alone, of.control.failure_count, max_failures);
  // The row that reports the last allowed failure is written when the job is parked.
  if (series.is_on_record || (was_alone && exhausted(result.failure_count, max_failures))) return result;
  judgement what = judgement_of(of, to_text(disposition::retry), expired, result.failure_count, clock_now());
  if (!was_alone) what.note = "the claim of its batch expired";
  write_judgement(what);
  return result;
}

void define_vanished_settings() {
  DefineCustomIntVariable(
      "ql3.max_vanished_owners",
      "Parks a job after consecutive claims of it alone by this many distinct owners expire; 0 turns it off.",
      "This limits the damage from a job that crashes its supervisor.", &max_vanished_owners, max_vanished_default, 0,
      looked_at_max, PGC_SUSET, 0, nullptr, nullptr, nullptr);
}

}  // namespace ql3::pg
