// The description of a job table that has no hand-written preset.
#pragma once

#include <string>
#include <vector>

namespace ql3::cli::presets {

// The options of --table, as they were written. An empty one is not set.
struct TableOptions {
  std::string running;
  std::string requeue;
  std::string fail;
  std::string fail_when;
  std::string then;
  std::string type;
  std::string ignore_columns;
  bool inserter_runs = false;
  std::string worker = {};
  std::string started = {};
  std::string waiting = {};
  std::string due = {};
  std::string pid = {};
  std::string queue = {};

  bool operator==(const TableOptions&) const = default;
};

struct TableColumn {
  std::string name;
  std::string type_schema;  // of the type, or of a domain's base type
  std::string type;
  std::string operator_schema;  // pg_catalog, unless the type is an extension's, such as citext
};

// The options, and what the catalog said when the table was attached.
struct JobTable {
  TableOptions options;
  std::vector<TableColumn> key;
  std::vector<TableColumn> columns;  // those that the options need
  std::vector<std::string> search_path;
};

// The name of the preset for a table that has no declaration.
inline constexpr const char* custom_table_preset = "table";

}  // namespace ql3::cli::presets
