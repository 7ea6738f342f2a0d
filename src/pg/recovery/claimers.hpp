// The latest callers of ql3_claim for one source. They are kept beside its cursors in shared memory, so that the
// screens see a supervisor that sends no heartbeat, while its idle claims write nothing.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

struct claimer {
  char owner[owner_max + 1];  // empty: the entry is unused
  instant started_at;
  instant seen_at;
  std::int64_t lease;
};

struct recent_claimers {
  claimer entries[4];

  // A new owner replaces the one that was seen longest ago. REQUIRES: `owner` has at most owner_max bytes.
  void note(std::string_view owner, instant clock, std::int64_t lease) noexcept;
};

// Whether this session belongs to the CLI, which reports its own start and stop with ql3_heartbeat.
bool sends_heartbeats() noexcept;

}  // namespace ql3::pg
