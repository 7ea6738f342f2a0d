#include "cli/base/database_in_use.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>
#include <optional>
#include <utility>

#include "cli/base/log.hpp"
#include "cli/base/public_dsn.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::cli {

namespace {

struct DatabaseInUse {
  std::optional<std::string> dsn;
  bool is_unnamed = false;
};

DatabaseInUse& database_in_use() {
  static DatabaseInUse database;
  return database;
}

std::string_view dsn_in_variable(const char* name) {
  const char* const value = std::getenv(name);
  return value == nullptr || input::trimmed(value).empty() ? "" : value;
}

}  // namespace

void set_database_in_use(std::string dsn) { database_in_use().dsn = std::move(dsn); }

std::string dsn_in_use() { return database_in_use().dsn.value_or(""); }

std::string quoted_for_shell(std::string_view text) {
  const bool plain = !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("-_.:/@+").contains(c);
  });
  if (plain) return std::string(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

std::string sql_for_shell(std::string_view text) {
  std::string word = quoted_for_shell(text);
  // A placeholder is in capitals, and needs quotes for the SQL that replaces it.
  const bool is_name = word == text && input::lower_case(text) == text;
  if (is_name || text.find_first_of("\"$`\\!") != std::string_view::npos) return word;
  return fmt::format("\"{}\"", text);
}

std::string printed_dsn_option(std::string_view subcommand, const std::string& dsn) {
  const std::string_view own = dsn_in_variable("QL3_DSN");
  const std::string_view url = dsn_in_variable("DATABASE_URL");
  // ql3 status may have used libpq's default, whereas ql3 requeue would prefer DATABASE_URL.
  if (dsn == own && (!dsn.empty() || url.empty())) return {};
  if (dsn.empty() || dsn != url) return " --dsn " + quoted_for_shell(public_dsn(dsn));
  const bool prefers_url = own.empty() && (subcommand == "setup" || subcommand == "watch");
  return prefers_url ? "" : R"( --dsn "$DATABASE_URL")";
}

std::string printed_dsn_option(std::string_view subcommand) {
  const std::optional<std::string>& dsn = database_in_use().dsn;
  return dsn ? printed_dsn_option(subcommand, *dsn) : "";
}

std::string place_in_use() { return place_of_dsn(dsn_in_use()); }

void set_place_unnamed(bool is_unnamed) { database_in_use().is_unnamed = is_unnamed; }

void log_place_if_unnamed() {
  if (std::exchange(database_in_use().is_unnamed, false)) log::info("using {}", place_in_use());
}

}  // namespace ql3::cli
