#include "client/input/primary_dsn.hpp"

#include <optional>
#include <string>
#include <string_view>

#include <libpq-fe.h>

#include "client/input/connection_string.hpp"
#include "client/input/libpq_settings.hpp"

namespace ql3::input {

namespace {

std::string quoted_conninfo_value(std::string_view value) {
  std::string text = "'";
  for (const char each : value) {
    if (each == '\'' || each == '\\') text += '\\';
    text += each;
  }
  return text + "'";
}

}  // namespace

ConnectionOptions reading_the_primary(ConnectionOptions options) {
  constexpr int first_libpq_with_primary = 140000;
  const std::optional<LibpqSettings> parsed = parse_with_libpq(to_libpq_dsn(options.dsn));
  options.read_write = !parsed || PQlibVersion() < first_libpq_with_primary;
  if (options.read_write) return options;
  options.dsn = "target_session_attrs=primary";
  for (const auto& [keyword, value] : *parsed) {
    if (keyword == "target_session_attrs") continue;
    options.dsn += " " + keyword + "=" + quoted_conninfo_value(value);
  }
  return options;
}

}  // namespace ql3::input
