#include "client/input/durations.hpp"

#include <algorithm>
#include <charconv>
#include <initializer_list>
#include <limits>

#include "client/input/typed_text.hpp"

namespace ql3::input {

namespace {

constexpr std::int64_t ms_per_second = 1000;
constexpr std::int64_t ms_per_minute = 60 * ms_per_second;
constexpr std::int64_t ms_per_hour = 60 * ms_per_minute;
constexpr std::int64_t ms_per_day = 24 * ms_per_hour;

constexpr std::string_view duration_digits = "0123456789";
constexpr std::string_view duration_letters =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ";
constexpr ParsedDuration duration_syntax_error{0, DurationError::syntax};

bool is_spelled_as(std::string_view unit, std::initializer_list<std::string_view> spellings) {
  return std::any_of(spellings.begin(), spellings.end(), [unit](std::string_view spelling) {
    return std::equal(unit.begin(), unit.end(), spelling.begin(), spelling.end(),
                      [](char typed, char lower) { return (typed | 0x20) == lower; });
  });
}

// Removes and returns the leading run of `characters`.
std::string_view take_run_of(std::string_view& text, std::string_view characters) {
  const std::string_view run = text.substr(0, text.find_first_not_of(characters));
  text.remove_prefix(run.size());
  return run;
}

std::int64_t value_of_digits(std::string_view digits) {
  std::int64_t value = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), value);
  return value;
}

// Finds months and years even in text that is otherwise unreadable. A capital M is minutes only
// next to hours or seconds.
DurationError find_calendar_unit(std::string_view text) {
  bool has_capital_m = false;
  bool has_clock_unit = false;
  while (text.find_first_of(duration_letters) != text.npos) {
    text.remove_prefix(text.find_first_of(duration_letters));
    const std::string_view unit = take_run_of(text, duration_letters);
    if (is_spelled_as(unit, {"mo", "mos", "mon", "mons", "month", "months", "y", "yr", "yrs",
                             "year", "years"})) {
      return DurationError::calendar_unit;
    }
    const std::int64_t length = unit_milliseconds(unit);
    has_capital_m = has_capital_m || unit == "M";
    has_clock_unit = has_clock_unit || length == ms_per_hour || length == ms_per_second;
  }
  return has_capital_m && !has_clock_unit ? DurationError::ambiguous_month : DurationError::none;
}

// Nine digits on either side of the point keep every sum and product within 64 bits.
ParsedDuration scale_decimal(std::string_view number, std::int64_t unit) {
  const std::string_view whole = take_run_of(number, duration_digits);
  if (number.starts_with('.')) number.remove_prefix(1);
  const std::string_view fraction = take_run_of(number, duration_digits);
  if (!number.empty() || (whole.empty() && fraction.empty())) return duration_syntax_error;
  if (whole.size() > 9) return {0, DurationError::too_long};
  if (fraction.size() > 9) return {0, DurationError::too_precise};
  std::int64_t denominator = 1;
  for (std::size_t digit = 0; digit < fraction.size(); ++digit) denominator *= 10;
  const std::int64_t numerator = value_of_digits(fraction) * unit;
  if (numerator % denominator != 0) return {0, DurationError::too_precise};
  return {value_of_digits(whole) * unit + numerator / denominator};
}

ParsedDuration read_duration_terms(std::string_view text) {
  std::int64_t total = 0;
  std::int64_t previous_unit = std::numeric_limits<std::int64_t>::max();
  while (!text.empty()) {
    const std::string_view number = take_run_of(text, "0123456789.");
    text = trimmed(text);
    if (text.empty()) return {0, DurationError::no_unit};
    const std::int64_t unit = unit_milliseconds(take_run_of(text, duration_letters));
    if (unit == 0 || unit >= previous_unit) return duration_syntax_error;
    const ParsedDuration term = scale_decimal(number, unit);
    if (term.error != DurationError::none) return term;
    total += term.milliseconds;
    previous_unit = unit;
    text = trimmed(text);
  }
  return {total};
}

// H:MM:SS only: two fields could be hours and minutes, or minutes and seconds.
ParsedDuration read_clock_duration(std::string_view text) {
  ParsedDuration total = scale_decimal(take_run_of(text, duration_digits), ms_per_hour);
  for (const std::int64_t unit : {ms_per_minute, ms_per_second}) {
    if (take_run_of(text, ":") != ":") return duration_syntax_error;
    const std::string_view digits = take_run_of(text, duration_digits);
    if (digits.size() != 2 || digits > "59") return duration_syntax_error;
    total.milliseconds += value_of_digits(digits) * unit;
  }
  return text.empty() ? total : duration_syntax_error;
}

// The text after the P of ISO 8601. M is months before the T, and minutes after it.
ParsedDuration read_iso_duration(std::string_view text) {
  const std::string_view date = text.substr(0, text.find('T'));
  const std::string_view time = text.substr(std::min(date.size() + 1, text.size()));
  if ((date.empty() && time.empty()) || date.find_first_not_of("0123456789.YMWD") != date.npos ||
      time.find_first_not_of("0123456789.HMS") != time.npos) {
    return duration_syntax_error;
  }
  if (date.find_first_of("YM") != date.npos) return {0, DurationError::calendar_unit};
  const ParsedDuration days = read_duration_terms(date);
  if (days.error != DurationError::none) return days;
  const ParsedDuration rest = read_duration_terms(time);
  return {days.milliseconds + rest.milliseconds, rest.error};
}

}  // namespace

std::int64_t unit_milliseconds(std::string_view unit) noexcept {
  if (is_spelled_as(unit, {"ms", "msec", "msecs", "millisecond", "milliseconds"})) return 1;
  if (is_spelled_as(unit, {"s", "sec", "secs", "second", "seconds"})) return ms_per_second;
  if (is_spelled_as(unit, {"m", "min", "mins", "minute", "minutes"})) return ms_per_minute;
  if (is_spelled_as(unit, {"h", "hr", "hrs", "hour", "hours"})) return ms_per_hour;
  if (is_spelled_as(unit, {"d", "day", "days"})) return ms_per_day;
  if (is_spelled_as(unit, {"w", "week", "weeks"})) return 7 * ms_per_day;
  return 0;
}

ParsedDuration read_duration(std::string_view typed) noexcept {
  const std::string_view text = trimmed(typed);
  if (text.empty()) return duration_syntax_error;
  ParsedDuration parsed;
  if (text.starts_with('P')) {
    parsed = read_iso_duration(text.substr(1));
  } else if (const auto error = find_calendar_unit(text); error != DurationError::none) {
    parsed.error = error;
  } else {
    parsed = text.find(':') == text.npos ? read_duration_terms(text) : read_clock_duration(text);
  }
  if (parsed.milliseconds > 999'999'999 * ms_per_hour) return {0, DurationError::too_long};
  return parsed;
}

std::string_view describe(DurationError error) noexcept {
  switch (error) {
    case DurationError::none: break;
    case DurationError::syntax:
      return "write a number and a unit (ms, s, min, h, d or w), such as 30s, 1.5h or 1m30s";
    case DurationError::no_unit: return "a number has no unit; add ms, s, min, h, d or w";
    case DurationError::ambiguous_month:
      return "M is ambiguous; write min for minutes, or specify months in days";
    case DurationError::calendar_unit:
      return "months and years have no fixed length; specify days, such as 90d";
    case DurationError::too_long: return "the number is too large";
    case DurationError::too_precise: return "it is not a whole number of milliseconds";
  }
  return {};
}

}  // namespace ql3::input
