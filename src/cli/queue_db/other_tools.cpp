#include "cli/queue_db/other_tools.hpp"

#include <algorithm>
#include <map>

#include <fmt/ranges.h>

#include "cli/base/database_in_use.hpp"
#include "cli/queue_db/schema_tools.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* lost_dumps_query =
#include "cli/queue_db/sql/lost_dumps.sql.inc"
    ;

// The opposite of the trust rule in run/registry.cpp. Of a role's search path, only the default and
// a stored setting are known here.
constexpr const char* distrusting_roles_query = R"(
SELECT t.oid, string_agg(r.rolname, ' or ' ORDER BY r.rolname)
  FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace,
       pg_roles AS r, pg_database AS d
 WHERE t.oid = ANY ({}::oid[]) AND d.datname = current_catalog AND r.rolcanlogin AND NOT r.rolsuper
   AND has_table_privilege(r.oid, t.oid, 'UPDATE, DELETE')
   AND NOT pg_has_role(r.oid, t.relowner, 'MEMBER')
   AND NOT pg_has_role(t.relowner, d.datdba, 'MEMBER')
   AND (has_schema_privilege('public', n.oid, 'CREATE')
        OR n.nspname NOT IN ('public', r.rolname) AND NOT EXISTS (
             SELECT FROM pg_db_role_setting, unnest(setconfig) AS setting
              WHERE setrole IN (0, r.oid) AND setdatabase IN (0, d.oid)
                AND starts_with(setting, 'search_path=')
                AND quote_ident(n.nspname) = ANY (regexp_split_to_array(setting, '=|, *'))))
 GROUP BY 1 ORDER BY 1)";

// Some logins can take a queue's jobs, but their wrappers use it only with --schema.
void advise_on_schema_option(Connection& connection, const std::vector<presets::Queue>& queues) {
  std::vector<std::string> tables;
  for (const presets::Queue& each : queues) {
    if (each.installed_revision != 0 && !each.table_oid.empty()) tables.push_back(each.table_oid);
  }
  const Result rows = query_pinned(
      connection,
      fmt::format(distrusting_roles_query, presets::sql_literal(array_parameter(tables))));
  std::map<std::string, std::vector<const presets::Queue*>> by_roles;
  for (int row = 0; row < rows.rows(); ++row) {
    by_roles[std::string(rows.text(row, 1))].push_back(
        &*std::ranges::find(queues, rows.text(row, 0), &presets::Queue::table_oid));
  }
  for (const auto& [roles, concerned] : by_roles) {
    const presets::Queue& first = *concerned.front();
    log::warn(
        "{}: a worker that connects as {} is protected only if ql3 run has the option --schema "
        "{}{}",
        first.settings.kind, roles, quoted_for_shell(first.schema),
        concerned.size() == 1 ? ""
                              : fmt::format("; likewise for {} more, each with its own schema",
                                            concerned.size() - 1));
  }
}

}  // namespace

std::string LostDump::text() const {
  return fmt::format(R"(pg_dump fails for role "{}", which cannot read ql3's tables)", role);
}

std::string LostDump::fix() const {
  return fmt::format("if it makes backups, and may read the {} of every kind and tenant, run{}: {}",
                     needs_superuser ? "jobs and dispatches" : "jobs",
                     needs_superuser ? " as a superuser" : "", grants);
}

std::vector<LostDump> find_lost_dumps(Connection& queue) {
  const Result rows = query_pinned(queue, lost_dumps_query);
  std::vector<LostDump> found;
  found.reserve(static_cast<std::size_t>(rows.rows()));
  for (int row = 0; row < rows.rows(); ++row) {
    found.push_back(
        {std::string(rows.text(row, 0)), std::string(rows.text(row, 1)), rows.boolean(row, 2)});
  }
  return found;
}

void warn_of_lost_dumps(Connection& queue) {
  for (const LostDump& lost : find_lost_dumps(queue)) {
    log::warn("{}; {}", lost.text(), lost.fix());
  }
}

void advise_after_setup(Connection& queue, const std::vector<presets::Queue>& queues) {
  advise_on_schema_option(queue, queues);
  advise_on_schema_tools(queue, queues);
}

}  // namespace ql3::cli::watch
