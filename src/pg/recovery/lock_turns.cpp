#include "pg/recovery/lock_turns.hpp"

#include <algorithm>

#include "core/lock_conflict.hpp"
#include "pg/recovery/history.hpp"
#include "pg/recovery/last_check.hpp"
#include "pg/recovery/past_pages.hpp"

namespace ql3::pg {

std::optional<instant> last_vain_wait(const locked_control& job) {
  if (!may_have_met_lock(job)) return std::nullopt;
  std::optional<recorded_check> const last = read_last_check(job);
  if (!last || last->note != lock_conflict_note) return std::nullopt;
  instant const waited_at = last->waited_at.value_or(instant_min);
  // A clock that stepped back must not stop all waits.
  return waited_at > clock_now() ? instant_min : waited_at;
}

std::optional<instant> turn_to_wait(const locked_control& claim) {
  std::optional<remembered_page> const batch = find_page(claim.token_digest);
  instant earliest = instant_max;
  if (!batch) return earliest;
  for (std::size_t at = 0; at < batch->target_ids.size(); ++at) {
    std::optional<locked_control> const job = read_control(batch->target_kinds[at], batch->target_ids[at]);
    if (!job) continue;
    std::optional<instant> const waited_at = last_vain_wait(*job);
    if (!waited_at) continue;
    if (same_digest(job->token_digest, claim.token_digest)) earliest = std::min(earliest, *waited_at);
    else if (waited_at >= claim.claimed_at) return std::nullopt;
  }
  return earliest;
}

}  // namespace ql3::pg
