// Recovery's judgement of an attempt that outlived its writer's time: the transition of the built-in kind dispatch.
#pragma once

#include "pg/server/arguments.hpp"

namespace ql3::pg {

// What was claimed or extended by a clock that has stepped back since, is due now and not when the clock comes there
// again. Looks once a second; for a claim of the kind, before it chooses.
void bring_back_attempts();

// With neither, the verdict is stale: the attempt was extended, permitted or concluded meanwhile, or is of an earlier
// lineage (for not_sent).
struct dispatch_judgement {
  bool is_applied = false;
  std::optional<instant> postponed_until = {};
};

// `claimed_at` is the earliest time at which the probe can have run. REQUIRES: the control row's lock. 22023 for a
// verdict that is no outcome.
dispatch_judgement judge_dispatch(std::string_view attempt_id, std::string_view verdict,
                                  const std::optional<std::string_view>& evidence, instant claimed_at);

// When to check the attempt again, if a probe that began at `claimed_at` can record only a success.
std::optional<instant> pending_dispatch_check(std::string_view attempt_id, instant claimed_at);

}  // namespace ql3::pg
