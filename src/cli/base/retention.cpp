#include "cli/base/retention.hpp"

#include <cctype>
#include <string_view>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "client/input/durations.hpp"
#include "client/input/typed_text.hpp"
#include "core/limits.hpp"

namespace ql3::cli {

namespace {

[[noreturn]] void reject_retention(std::string_view cause) {
  throw CLI::ValidationError("--older-than", std::string(cause));
}

void require_retention_in_range(bool is_in_range) {
  if (is_in_range) return;
  reject_retention(
      fmt::format("it must be positive and at most {} days", older_than_max / one_day));
}

// The server would read a trailing bare number as seconds.
bool resembles_sql_interval(std::string_view text) {
  if (text.find_first_of("0123456789") == text.npos || text.find_first_of("/=") != text.npos)
    return false;
  return std::isalpha(static_cast<unsigned char>(text.back())) != 0 || text.find(':') != text.npos;
}

void check_sql_interval(const std::string& text, const DatabaseOptions& database) {
  ConnectionOptions options = connection_to(database);
  options.read_write = false;
  const Parameter parameters[] = {text, fmt::format("{} days", older_than_max / one_day)};
  const Result checked = Connection(options).query(
      "SELECT pg_catalog.date_trunc('month', $1::interval) = interval '0',"
      " $1::interval > interval '0' AND $1::interval <= $2::interval",
      parameters, act_limit);
  if (!checked.boolean(0, 0)) reject_retention(describe(input::DurationError::calendar_unit));
  require_retention_in_range(checked.boolean(0, 1));
}

}  // namespace

std::string retention_interval(const std::string& typed, const DatabaseOptions& database) {
  using input::DurationError;
  std::string text(input::trimmed(typed));
  const auto [milliseconds, error] = input::read_duration(text);
  if (error == DurationError::none) {
    require_retention_in_range(milliseconds > 0 && milliseconds <= older_than_max / 1000);
    if (text.ends_with('m')) log::warn("--older-than {}: m means minutes, not months", text);
    // Before PostgreSQL 15, each field must fit into 32 bits.
    constexpr auto day = one_day / 1000;
    return fmt::format("{} days {} milliseconds", milliseconds / day, milliseconds % day);
  }
  // Zero months are valid, as in "0 years 0 mons 30 days" and "P0Y0M30D".
  const bool has_months =
      error == DurationError::calendar_unit && text.find('0') != text.find_first_of("0123456789");
  if (error == DurationError::ambiguous_month || has_months || !resembles_sql_interval(text)) {
    reject_retention(describe(error));
  }
  check_sql_interval(text, database);
  return text;
}

}  // namespace ql3::cli
