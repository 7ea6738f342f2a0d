#include "cli/queue_db/script.hpp"

#include <algorithm>
#include <map>

#include <fmt/ranges.h>

#include "cli/base/command.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

Result query_pinned(Connection& connection, const std::string& statements) {
  return connection.query_script("SET LOCAL search_path = pg_catalog, pg_temp;" + statements,
                                 act_limit);
}

std::string set_local_role(const std::string& role) {
  return role.empty() ? "" : "SET LOCAL ROLE " + presets::sql_identifier(role) + ";\n";
}

std::vector<QueryRow> query_each(Connection& connection, const std::vector<OwnersQuery>& queries,
                                 int columns) {
  // Each table takes locks from a pool that the whole server shares.
  constexpr std::size_t group_size_max = 32;
  std::map<std::string, std::vector<std::string>> branches;  // by owner
  for (std::size_t at = 0; at < queries.size(); ++at) {
    branches[queries[at].owner].push_back(
        fmt::format("SELECT {}, * FROM ({}) AS found", at, queries[at].text));
  }
  std::vector<QueryRow> found;
  for (const auto& [owner, all] : branches) {
    for (std::span rest(all); !rest.empty();) {
      const auto group = rest.first(std::min(rest.size(), group_size_max));
      rest = rest.subspan(group.size());
      const Result rows =
          query_pinned(connection, fmt::format("{}{} ORDER BY 1, 2", set_local_role(owner),
                                               fmt::join(group, " UNION ALL ")));
      for (int row = 0; row < rows.rows(); ++row) {
        QueryRow& added = found.emplace_back();
        added.query = static_cast<std::size_t>(rows.integer(row, 0));
        for (int at = 1; at <= columns; ++at) added.fields.emplace_back(rows.text(row, at));
      }
    }
  }
  std::ranges::stable_sort(found, {}, &QueryRow::query);
  return found;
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
