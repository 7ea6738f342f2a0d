#include "cli/queue_db/script.hpp"

#include "cli/command.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

Result query_pinned(Connection& connection, const std::string& statements) {
  return connection.query_script("SET LOCAL search_path = pg_catalog, pg_temp;" + statements,
                                 act_limit);
}

std::string set_local_role(const std::string& role) {
  return role.empty() ? "" : "SET LOCAL ROLE " + presets::sql_identifier(role) + ";\n";
}

std::string without_escapes(std::string_view quoted) {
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
  return plain;
}

std::string name_parts(std::string_view quoted) {
  return "parse_ident(" + presets::sql_literal(without_escapes(quoted)) + ")";
}

}  // namespace ql3::cli::watch
