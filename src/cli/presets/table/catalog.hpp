// What the system catalogs say about a job table. Needs no privilege.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/presets/table/job_table.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

struct TableName {
  std::string oid;
  std::string schema;
  std::string name;
  std::string owner;
};

// `spelled` is as in SQL. A table outside the search path is found if only one has that name.
// Throws StoreError if there is none, and OptionError if there are several or it is no table.
TableName find_table(Connection& connection, const std::string& spelled, const std::string& schema);

// `name` is not quoted.
bool has_schema(Connection& connection, const std::string& name);

std::vector<TableColumn> read_table_columns(Connection& connection, const TableName& table);

// Chooses the key, and checks the options against the table's columns. The search path of
// `table` is extended. Throws OptionError.
void describe_table(Connection& connection, const TableName& name, JobTable& table);

}  // namespace ql3::cli::presets
