#include "cli/queue_db/other_tools.hpp"

#include <fmt/ranges.h>

#include "cli/queue_db/script.hpp"
#include "cli/log.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* lost_dumps_query =
#include "cli/queue_db/sql/lost_dumps.sql.inc"
    ;

// The opposite of the trust rule in run/registry.cpp. Of a role's search path, only the default and
// a stored setting are known here.
constexpr const char* distrusting_roles_query = R"(
SELECT r.rolname
  FROM pg_class AS t JOIN pg_namespace AS n ON n.oid = t.relnamespace,
       pg_roles AS r, pg_database AS d
 WHERE t.oid = {} AND d.datname = current_catalog AND r.rolcanlogin AND NOT r.rolsuper
   AND has_table_privilege(r.oid, t.oid, 'UPDATE, DELETE')
   AND NOT pg_has_role(r.oid, t.relowner, 'MEMBER')
   AND NOT pg_has_role(t.relowner, d.datdba, 'MEMBER')
   AND (has_schema_privilege('public', n.oid, 'CREATE')
        OR n.nspname NOT IN ('public', r.rolname) AND NOT EXISTS (
             SELECT FROM pg_db_role_setting, unnest(setconfig) AS setting
              WHERE setrole IN (0, r.oid) AND setdatabase IN (0, d.oid)
                AND starts_with(setting, 'search_path=')
                AND quote_ident(n.nspname) = ANY (regexp_split_to_array(setting, '=|, *'))))
 ORDER BY 1)";

// Active Record creates this table in every database that it loads or migrates.
constexpr const char* is_attached_rails_query = R"(
SELECT EXISTS (SELECT FROM pg_class WHERE relname = 'ar_internal_metadata')
       AND EXISTS (SELECT FROM pg_proc WHERE starts_with(proname, 'ql3_')))";

// From 7.1 on, schema.rb has a create_schema for each schema, which fails if it exists. Rails has
// no setting to leave out a schema or an extension, so this hides them from the adapter.
constexpr const char* rails_initializer =
    R"(require "active_record/connection_adapters/postgresql_adapter"; )"
    "ActiveRecord::ConnectionAdapters::PostgreSQLAdapter.prepend(Module.new { "
    "%i[schema_names tables extensions].each { |list| "
    R"(define_method(list) { super().grep_v(/(^|\.)ql3(_|$)/) } } }))";

}  // namespace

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
    log::warn(
        R"(pg_dump fails for role "{}", which cannot read ql3's tables; to allow that, run: {})",
        lost.role, lost.grants);
  }
}

std::vector<std::string> roles_that_need_schema(Connection& queue, const presets::Queue& attached) {
  if (attached.installed_revision == 0 || attached.table_oid.empty()) return {};
  const Result rows = query_pinned(queue, fmt::format(distrusting_roles_query, attached.table_oid));
  std::vector<std::string> roles;
  roles.reserve(static_cast<std::size_t>(rows.rows()));
  for (int row = 0; row < rows.rows(); ++row) roles.emplace_back(rows.text(row, 0));
  return roles;
}

void advise_after_setup(Connection& queue) {
  for (const presets::Queue& each : presets::detect_queues(queue)) {
    const std::vector<std::string> roles = roles_that_need_schema(queue, each);
    if (roles.empty()) continue;
    log::warn(
        "{}: a worker that connects as {} is protected only if ql3 run has the option --schema {}",
        each.settings.kind, fmt::join(roles, " or "), presets::shell_word(each.schema));
  }
  if (!query_pinned(queue, is_attached_rails_query).boolean(0, 0)) return;
  log::warn(
      "to keep ql3 out of Rails's schema.rb, where it breaks db:schema:load, put this line in "
      "config/initializers/ql3.rb: {}",
      rails_initializer);
}

}  // namespace ql3::cli::watch
