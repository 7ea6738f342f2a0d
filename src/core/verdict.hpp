// A probe's verdict, which ql3_settle takes in place of a disposition.
#pragma once

#include <algorithm>

#include "claim.hpp"

namespace ql3 {

enum class probe_verdict : unsigned char { running, unknown, not_running };

inline constexpr std::string_view probe_verdict_words[] = {"running", "unknown", "not_running"};

constexpr std::string_view to_text(probe_verdict value) noexcept {
  return word_of(probe_verdict_words, value);
}
constexpr std::optional<probe_verdict> parse_probe_verdict(std::string_view word) noexcept {
  return value_of<probe_verdict>(probe_verdict_words, word);
}

// When a live job is checked again by default: after half the time for which its source has listed
// it, within 1 and 10 seconds.
constexpr std::int64_t default_recheck_delay(instant lost_at, instant clock) noexcept {
  const instant since =
      std::clamp(lost_at, later(clock, -20 * one_second), later(clock, -2 * one_second));
  return (clock - since) / 2;
}

// Whether the note of a retry begins with the verdict unknown.
constexpr bool says_unknown(std::string_view note) noexcept {
  return note.substr(0, note.find(':')) == "unknown";
}

}  // namespace ql3
