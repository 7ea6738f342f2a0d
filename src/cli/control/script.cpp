#include "cli/control/script.hpp"

#include "cli/command.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

std::string fill_script(std::string_view text, const ScriptValues& values) {
  std::string script;
  for (std::size_t open = text.find('@'); open != text.npos; open = text.find('@')) {
    const std::size_t close = text.find('@', open + 1);
    const auto value = values.find(text.substr(open + 1, close - open - 1));
    const bool is_name = close != text.npos && value != values.end();
    script += text.substr(0, open);
    script += is_name ? value->second : "@";
    text.remove_prefix((is_name ? close : open) + 1);
  }
  return script += text;
}

Result query_pinned(Connection& connection, const std::string& statements) {
  return connection.query_script("SET LOCAL search_path = pg_catalog, pg_temp;" + statements,
                                 act_limit);
}

std::string set_local_role(const std::string& role) {
  return role.empty() ? "" : "SET LOCAL ROLE " + presets::sql_identifier(role) + ";\n";
}

// parse_ident() does not know the U& form.
std::string name_parts(std::string_view quoted) {
  constexpr std::size_t escape_digits = 4;
  std::string plain;
  bool inside = false;
  for (std::size_t at = 0; at < quoted.size(); ++at) {
    if (quoted[at] == '"') inside = !inside;
    if (!inside && quoted.substr(at).starts_with("U&\"")) {
      ++at;
    } else if (quoted[at] == '\\') {
      const std::string digits(quoted.substr(at + 1, escape_digits));
      plain += static_cast<char>(std::stoi(digits, nullptr, 16));
      at += escape_digits;
    } else {
      plain += quoted[at];
    }
  }
  return "parse_ident(" + presets::sql_literal(plain) + ")";
}

}  // namespace ql3::cli::watch
