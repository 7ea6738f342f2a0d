// Compares the waiting and the running rows of a job table, to learn what a requeue must restore.
#pragma once

#include <string>
#include <vector>

#include "cli/presets/table/catalog.hpp"

namespace ql3::cli::presets {

struct StatusLabels {
  std::string column;
  std::string waiting;  // empty for a log of runs, whose rows are failed instead
  std::string running;
};

struct Restoration {
  std::vector<std::string> cleared;  // the columns to set to NULL, as SQL
  std::vector<std::string> doubts;   // why that and the status may not make a row wait again
};

// The distinct values of a column in the table's first rows. Empty if the table cannot be read.
std::vector<std::string> sampled_labels(const ConnectionOptions& database, const TableName& table,
                                        const std::string& column);

Restoration compare_rows(const ConnectionOptions& database, const TableName& table,
                         const StatusLabels& status);

}  // namespace ql3::cli::presets
