#include "cli/run/tag_dotnet.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "client/input/typed_text.hpp"

namespace ql3::cli::wrapper {

namespace {

// The length of the first value, up to its semicolon. Nothing if its quotes are malformed.
std::optional<std::size_t> dotnet_value_length(std::string_view text) {
  constexpr std::string_view blanks = " \t\r\n";
  std::size_t at = std::min(text.find_first_not_of(blanks), text.size());
  if (at == text.size() || (text[at] != '"' && text[at] != '\'')) {
    return std::min(text.find(';'), text.size());
  }
  // A quote inside the value is doubled.
  const char quote = text[at];
  while (at < text.size() && text[at] == quote) {
    at = text.find(quote, at + 1);
    if (at == std::string_view::npos) return std::nullopt;
    ++at;
  }
  at = std::min(text.find_first_not_of(blanks, at), text.size());
  if (at < text.size() && text[at] != ';') return std::nullopt;
  return at;
}

// PDO, DBI and ODBC also separate their settings with semicolons. Npgsql has none of these.
bool is_foreign_to_npgsql(std::string_view key) {
  return key == "dbname" || key == "user" || key == "driver" || key == "dsn" || key == "provider";
}

}  // namespace

std::optional<std::string> tagged_dotnet_string(std::string_view text, std::string_view name) {
  if (!text.contains(';')) return std::nullopt;
  std::string tagged;
  bool has_host = false;
  for (;;) {
    text.remove_prefix(std::min(text.find_first_not_of("; \t\r\n"), text.size()));
    if (text.empty()) break;
    const std::size_t equals = text.find_first_of("=;:");
    if (equals == std::string_view::npos || text[equals] != '=') return std::nullopt;
    const auto length = dotnet_value_length(text.substr(equals + 1));
    if (!length) return std::nullopt;

    const std::string key = input::lower_case(input::trimmed(text.substr(0, equals)));
    if (is_foreign_to_npgsql(key)) return std::nullopt;
    if (key == "host" || key == "server") {
      // libpq's "host=db password=a;b=c".
      if (text.substr(equals + 1, *length).contains('=')) return std::nullopt;
      has_host = true;
    }
    const std::string_view setting = text.substr(0, equals + 1 + *length);
    if (key != "application name" && key != "applicationname") {
      tagged += fmt::format("{};", setting);
    }
    text.remove_prefix(setting.size());
  }
  if (!has_host) return std::nullopt;
  return fmt::format("{}Application Name={}", tagged, name);
}

}  // namespace ql3::cli::wrapper
