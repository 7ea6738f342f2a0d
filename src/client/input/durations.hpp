// The one parser of durations. client/duration.hpp is its public interface.
#pragma once

#include <cstdint>
#include <string_view>

namespace ql3::input {

enum class DurationError {
  none,
  syntax,
  no_unit,
  ambiguous_month,
  calendar_unit,
  too_long,
  too_precise
};

struct ParsedDuration {
  std::int64_t milliseconds = 0;
  DurationError error = DurationError::none;
};

// Reads "30 s", "1m30s", "1.5 hours", "01:30:00" and "PT90S". Units go from larger to smaller.
ParsedDuration read_duration(std::string_view typed) noexcept;

// The length of a unit such as "minute", or 0 if it is not one.
std::int64_t unit_milliseconds(std::string_view unit) noexcept;

// The cause and the remedy, for an error message.
std::string_view describe(DurationError error) noexcept;

}  // namespace ql3::input
