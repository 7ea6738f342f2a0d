// When a supervisor parks a job that a custom probe cannot verify.
#pragma once

namespace ql3 {

// The failures that a job may have had before. The next one with this cause parks it.
// Conflicting evidence does not improve with time. A worker that has not registered yet gets about
// ten minutes, because the server doubles the delay each time.
inline constexpr int conflicting_retries = 3;
inline constexpr int unverifiable_retries = 10;

}  // namespace ql3
