#include "cli/control/other_tools.hpp"

#include "cli/control/script.hpp"
#include "cli/log.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* lost_dumps_query =
#include "cli/control/sql/lost_dumps.sql.inc"
    ;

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
    found.push_back({std::string(rows.text(row, 0)), std::string(rows.text(row, 1))});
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

void advise_on_schema_tools(Connection& queue) {
  if (!query_pinned(queue, is_attached_rails_query).boolean(0, 0)) return;
  log::warn(
      "to keep ql3 out of Rails's schema.rb, where it breaks db:schema:load, put this line in "
      "config/initializers/ql3.rb: {}",
      rails_initializer);
}

}  // namespace ql3::cli::watch
