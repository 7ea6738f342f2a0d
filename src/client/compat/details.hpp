// Facts that a released extension reports only as text.
#pragma once

#include <string_view>

namespace ql3 {

// Version 1.0.0 reports a conflict with a finished item only in the detail of a dispatch's claim.
inline bool detail_means_conflict(std::string_view detail) {
  return detail.find("; it was another ") != std::string_view::npos;
}

}  // namespace ql3
