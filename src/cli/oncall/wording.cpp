#include "cli/oncall/wording.hpp"

#include <algorithm>
#include <cctype>
#include <cstdlib>

#include <fmt/format.h>

#include "cli/output.hpp"
#include "cli/control/routing.hpp"
#include "core/elapsed.hpp"

namespace ql3::cli::oncall {

namespace {

std::string quoted_for_shell(std::string_view text) {
  const bool plain = !text.empty() && std::all_of(text.begin(), text.end(), [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("-_.:/@+").find(c) != std::string_view::npos;
  });
  if (plain) return std::string(text);
  std::string word = "'";
  for (const char c : text) word += c == '\'' ? "'\\''" : std::string(1, c);
  return word + "'";
}

// Values do not count: a database may be named keycloak.
bool has_parameter_named_like(std::string_view dsn, std::string_view part) {
  constexpr std::size_t none = std::string_view::npos;
  for (std::size_t at = dsn.find(part); at != none; at = dsn.find(part, at + 1)) {
    const std::size_t name_end = dsn.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", at);
    const std::size_t next = dsn.find_first_not_of(" \t\n\v\f\r", name_end);
    if (next != none && dsn[next] == '=') return true;
  }
  return false;
}

bool dsn_may_hold_secret(std::string dsn) {
  for (char& c : dsn) c = static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  for (const char* const part : {"pass", "pwd", "secret", "key", "token", "options"}) {
    if (has_parameter_named_like(dsn, part)) return true;
  }
  if (dsn.find('%') != std::string::npos) return true;  // a URI can encode any of these names
  const std::size_t at = dsn.rfind('@');
  return at != std::string::npos && dsn.find(':', dsn.find(':') + 1) < at;
}

std::string suggested_dsn_option(const std::string& dsn) {
  const auto comes_from = [&](const char* variable) {
    const char* const value = std::getenv(variable);
    return value != nullptr && dsn == value;
  };
  if (dsn.empty() || comes_from("QL3_DSN")) return {};
  if (comes_from("DATABASE_URL")) return R"( --dsn "$DATABASE_URL")";
  // Without the variable, this is rejected instead of reaching another database.
  if (dsn_may_hold_secret(dsn)) return R"( --dsn "$QL3_DSN")";
  return " --dsn " + quoted_for_shell(dsn);
}

}  // namespace

std::string duration_text(std::int64_t seconds) {
  return seconds < 1 ? "0 s" : std::string(elapsed_text(seconds * one_second).view());
}

std::string ago(Seconds age) { return age ? duration_text(*age) + " ago" : "never"; }

std::string counted(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string command_line(const Suggestion& suggestion, const std::string& dsn) {
  std::string operands;
  bool looks_like_option = false;
  for (const std::string& word : suggestion.operands) {
    operands += " " + quoted_for_shell(word);
    looks_like_option |= word.starts_with('-') || word == "++";
  }
  std::string options;
  for (const std::string& word : suggestion.options) options += " " + quoted_for_shell(word);
  if (options != " --help") options += suggested_dsn_option(watch::typed_dsn(dsn));
  return printable_command("ql3 " + suggestion.subcommand +
                           (looks_like_option ? options + " --" + operands : operands + options));
}

}  // namespace ql3::cli::oncall
