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
  std::vector<std::string> assignments;  // beside that of the status, as SQL
  std::vector<std::string> doubts;       // why they may not make a row wait again, or close it
  std::vector<std::string> conditions;   // what the user should check although they probably do
  bool has_waiting_rows = false;
};

// The distinct values of a column in the table's first rows. Empty if the table cannot be read.
std::vector<std::string> sampled_labels(const ConnectionOptions& database, const TableName& table,
                                        const std::string& column);

Restoration compare_rows(const ConnectionOptions& database, const TableName& table,
                         const StatusLabels& status);

}  // namespace ql3::cli::presets
