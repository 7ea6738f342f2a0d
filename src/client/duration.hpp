// Lengths of time as people write them: 500ms, 5s, 2min, 1h; and how often: 100/min.
#pragma once

#include <chrono>
#include <optional>
#include <string>
#include <string_view>

#include "client/export.hpp"

namespace ql3 {

using Milliseconds = std::chrono::milliseconds;

// Reads forms such as "500ms", "30 s", "1m30s", "1.5 hours", "01:30:00" and "PT90S". Returns
// nullopt for a sign, a missing unit, months, years and the ambiguous "6M".
QL3_API std::optional<Milliseconds> parse_duration(std::string_view text) noexcept;

// The shortest exact form parse_duration reads back.
QL3_API std::string to_text(Milliseconds length);

// What is wrong with `text` as a duration between `least` and `most`, or the empty string.
QL3_API std::string duration_fault(std::string_view text, Milliseconds least, Milliseconds most);

// "100/min": no more than so many within any stretch of time as long as that.
struct Rate {
  int count;
  Milliseconds within;
};

// A count from 1 to 1,000,000 per second, minute or hour, as in "100/minute"; otherwise nullopt.
QL3_API std::optional<Rate> parse_rate(std::string_view text) noexcept;
QL3_API std::string to_text(const Rate& rate);

}  // namespace ql3
