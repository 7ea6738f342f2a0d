#include "cli/presets/table/virtual_columns.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/table/sql_text.hpp"

namespace ql3::cli::presets {

namespace {

constexpr const char* virtual_columns_query =
    "SELECT attname FROM pg_catalog.pg_attribute"
    " WHERE attrelid = $1::oid AND attgenerated = 'v' AND NOT attisdropped ORDER BY attnum";

std::vector<std::string> virtual_columns_in(Connection& connection, const std::string& table_oid,
                                            const TableOptions& options) {
  std::vector<std::string> names;
  if (!options.worker.empty() || options.running.empty() || table_oid.empty()) return names;
  const std::vector<SqlToken> tokens = split_sql("--running", options.running);
  const Parameter parameters[] = {table_oid};
  const Result rows = connection.query(virtual_columns_query, parameters, std::chrono::seconds(30));
  for (int row = 0; row < rows.rows(); ++row) {
    const auto is_column = [&](const SqlToken& each) {
      return each.is_name() && each.value == rows.text(row, 0);
    };
    if (std::ranges::any_of(tokens, is_column)) names.emplace_back(rows.text(row, 0));
  }
  return names;
}

std::vector<std::string> installed_virtual_columns(Connection& connection, const Queue& queue) {
  if (queue.installed_revision == 0 || !queue.settings.table) return {};
  return virtual_columns_in(connection, queue.table_oid, queue.settings.table->options);
}

std::string virtual_column_text(const std::string& name) {
  return fmt::format(
      "column {} is virtual, and a trigger cannot read it, so no job would be recovered; write the "
      "condition with the columns from which it is computed",
      double_quoted(name));
}

}  // namespace

void reject_virtual_columns(Connection& connection, const Queue& queue,
                            const TableOptions& wanted) {
  for (const std::string& name : virtual_columns_in(connection, queue.table_oid, wanted)) {
    if (std::ranges::count(installed_virtual_columns(connection, queue), name) == 0)
      throw OptionError("--running", virtual_column_text(name));
  }
}

void warn_of_virtual_columns(Connection& connection, const Queue& queue) {
  for (const std::string& name : installed_virtual_columns(connection, queue))
    log::warn("{}: --running: {}", queue.settings.kind, virtual_column_text(name));
}

}  // namespace ql3::cli::presets
