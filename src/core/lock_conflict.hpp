// How a supervisor postpones a job whose transition needs a lock that another transaction holds.
#pragma once

#include <string_view>

namespace ql3 {

// A retry with this note is not counted as a failure: the lock is no defect of the job. Supervisors
// of version 1.0.0 send the same text.
inline constexpr std::string_view lock_conflict_note = "not concluded: a lock was in the way";

}  // namespace ql3
