// A claim is discarded if its job is still listed, but with another incident. That happens to every claim if the view
// has now() as lost_at, or updated_at while another process keeps saving the row.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

struct discarded_claim {
  std::string_view column;                  // that has changed
  std::optional<std::string_view> verdict;  // a renewal, a handover and a plain retry have none
};

// The detail of a job that waits because of discards, if its last claim had a verdict, and if it had none.
inline constexpr std::string_view discards_note = "its incident changes during every check";
inline constexpr std::string_view unchecked_discards_note = "its incident changed again before its check";

inline bool has_discards_note(const locked_control& job) noexcept {
  return job.detail == discards_note || job.detail == unchecked_discards_note;
}

// The evidence of the claim's row in the history, from which the next two functions read.
Datum with_discard(std::optional<Datum> evidence, const discarded_claim& claim);

// How long the job waits after this claim, if the two before it were discarded too. `wanted` is the caller's delay.
std::optional<std::int64_t> delay_after_discard(const locked_control& job, const discarded_claim& claim,
                                                std::optional<std::int64_t> wanted);

struct discard_series {
  std::string_view column;
  instant last_at;
  bool hides_death;  // the last three verdicts were discarded, and none was "running"
};
// Set if the job's last three claims were discarded.
std::optional<discard_series> read_discard_series(const locked_control& job);

}  // namespace ql3::pg
