#include "client/duration.hpp"

#include <charconv>
#include <cstdint>

#include <fmt/format.h>

#include "client/input/durations.hpp"
#include "client/input/secrets.hpp"
#include "client/input/typed_text.hpp"

namespace ql3 {

namespace {

struct Unit {
  std::string_view name;
  std::int64_t milliseconds;
};

constexpr Unit units[] = {{"h", 3'600'000}, {"min", 60'000}, {"s", 1'000}, {"ms", 1}};

}  // namespace

std::optional<Milliseconds> parse_duration(std::string_view text) noexcept {
  const input::ParsedDuration parsed = input::read_duration(text);
  if (parsed.error != input::DurationError::none) return std::nullopt;
  return Milliseconds(parsed.milliseconds);
}

std::string to_text(Milliseconds length) {
  const std::int64_t count = length.count();
  for (const Unit& unit : units) {
    if (count != 0 && count % unit.milliseconds == 0) {
      // A number has at most nine digits, so a longer one needs two terms.
      if (unit.name != "h" && count / unit.milliseconds > 999'999'999) {
        const std::int64_t hour = units[0].milliseconds;
        return fmt::format("{}h{}{}", count / hour, count % hour / unit.milliseconds, unit.name);
      }
      return fmt::format("{}{}", count / unit.milliseconds, unit.name);
    }
  }
  return "0s";
}

std::string duration_fault(std::string_view text, Milliseconds least, Milliseconds most) {
  const auto length = parse_duration(text);
  if (!length) {
    return fmt::format("\"{}\" is not a duration: {}", input::redact_secrets(text).substr(0, 40),
                       input::describe(input::read_duration(text).error));
  }
  if (*length < least || *length > most) {
    return fmt::format("{} is outside of {} to {}", text, to_text(least), to_text(most));
  }
  return {};
}

std::optional<Rate> parse_rate(std::string_view text) noexcept {
  text = input::trimmed(text);
  int count = 0;
  const auto [end, fault] = std::from_chars(text.data(), text.data() + text.size(), count);
  if (fault != std::errc() || count < 1 || count > 1'000'000) return std::nullopt;
  text = input::trimmed(text.substr(static_cast<std::size_t>(end - text.data())));
  if (!text.starts_with('/') && !text.starts_with("per ")) return std::nullopt;
  const std::string_view unit = input::trimmed(text.substr(text.starts_with('/') ? 1 : 4));
  const Milliseconds within(input::unit_milliseconds(unit));
  // A capital M could be a month.
  if (unit == "M" || within < std::chrono::seconds(1) || within > std::chrono::hours(1)) {
    return std::nullopt;
  }
  return Rate{count, within};
}

std::string to_text(const Rate& rate) {
  // "1min" without its number.
  return fmt::format("{}/{}", rate.count, to_text(rate.within).substr(1));
}

}  // namespace ql3
