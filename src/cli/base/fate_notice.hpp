// The SQLSTATE of the notice in which a transition reports what it did with a job.
#pragma once

#include <string_view>

namespace ql3::cli {

inline constexpr std::string_view fate_notice_state = "QL001";

}  // namespace ql3::cli
