// The input of ql3 import: one line per job, with its ID, state and failure count separated by
// tabs.
#pragma once

#include <fstream>
#include <istream>
#include <string>
#include <string_view>
#include <vector>

namespace ql3::cli {

struct ImportBatch {
  std::vector<std::string> ids;
  std::vector<std::string> states;
  std::vector<std::string> failure_counts;
};

// Throws std::invalid_argument for an unreadable file or a malformed line.
class ImportFile {
 public:
  // "-" is standard input.
  explicit ImportFile(const std::string& path);

  // As many lines as one call of ql3_import accepts. Empty at the end of the file.
  ImportBatch next_batch();

 private:
  bool read_line(std::string& line);
  [[noreturn]] void reject_line(std::string_view problem) const;

  std::ifstream file_;
  std::istream& input_;
  long long line_number_ = 0;
};

}  // namespace ql3::cli
