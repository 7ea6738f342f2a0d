// The running jobs of one kind, by the state of their workers.
#pragma once

#include <cstdint>

namespace ql3 {

struct JobCounts {
  std::int64_t alive = 0;
  std::int64_t dead = 0;
  std::int64_t unknown = 0;
  std::int64_t elsewhere = 0;
};

}  // namespace ql3
