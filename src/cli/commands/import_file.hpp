// The input of ql3 import: one line per job, with its ID, state and failure count.
#pragma once

#include <string>
#include <vector>

namespace ql3::cli {

struct ImportRow {
  std::string id;
  std::string state;
  int failure_count = 0;
  long long line = 0;
};

// "-" is standard input. Throws std::invalid_argument for an unreadable file or an invalid line.
std::vector<ImportRow> read_import_file(const std::string& path);

}  // namespace ql3::cli
