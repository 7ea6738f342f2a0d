#include "cli/presets/quoting.hpp"

#include <algorithm>

#include <fmt/format.h>

namespace ql3::cli::presets {

namespace {

bool needs_sql_escape(char character) {
  return character == '$' || character == '\\' || static_cast<unsigned char>(character) < ' ';
}

// Doubles `quote`. With an `escape`, writes special characters as that and four hex digits.
std::string enclose_sql(std::string_view text, char quote, std::string_view escape = {}) {
  std::string result(1, quote);
  for (const char character : text) {
    if (!escape.empty() && needs_sql_escape(character)) {
      result += fmt::format("{}{:04x}", escape, static_cast<unsigned char>(character));
    } else {
      result.append(character == quote ? 2 : 1, character);
    }
  }
  return result + quote;
}

}  // namespace

std::string sql_identifier(std::string_view name) {
  const bool escaped = std::any_of(name.begin(), name.end(), needs_sql_escape);
  return (escaped ? "U&" : "") + enclose_sql(name, '"', "\\");
}

std::string sql_literal(std::string_view text) {
  const bool escaped = std::any_of(text.begin(), text.end(), needs_sql_escape);
  return (escaped ? "E" : "") + enclose_sql(text, '\'', "\\u");
}

std::string double_quoted(std::string_view name) { return enclose_sql(name, '"'); }

}  // namespace ql3::cli::presets
