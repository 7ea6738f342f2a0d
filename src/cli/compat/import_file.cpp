#include "cli/compat/import_file.hpp"

#include <cerrno>
#include <cstring>
#include <iostream>
#include <sstream>
#include <stdexcept>

#include <fmt/format.h>

#include "core/limits.hpp"

namespace ql3::cli {

namespace {

// Well above the longest valid line, whose ID has 255 bytes.
constexpr std::size_t import_line_max = 4096;

}  // namespace

ImportFile::ImportFile(const std::string& path) : input_(path == "-" ? std::cin : file_) {
  if (path == "-") return;
  file_.open(path);
  if (!file_) {
    throw std::invalid_argument(fmt::format("{} cannot be read: {}", path, std::strerror(errno)));
  }
}

void ImportFile::reject_line(std::string_view problem) const {
  throw std::invalid_argument(fmt::format("line {} {}", line_number_, problem));
}

bool ImportFile::read_line(std::string& line) {
  line.clear();
  ++line_number_;
  for (char byte = 0; input_.get(byte);) {
    if (byte == '\n') return true;
    if (byte == '\0') reject_line("contains a NUL byte");
    if (line.size() == import_line_max) {
      reject_line(fmt::format("is longer than {} bytes", import_line_max));
    }
    line += byte;
  }
  if (input_.bad()) reject_line(fmt::format("cannot be read: {}", std::strerror(errno)));
  return !line.empty();
}

ImportBatch ImportFile::next_batch() {
  ImportBatch batch;
  std::string line;
  while (std::ssize(batch.ids) < page_size_max && read_line(line)) {
    std::istringstream fields(line);
    bool complete = true;
    for (auto* column : {&batch.ids, &batch.states, &batch.failure_counts}) {
      std::getline(fields, column->emplace_back(), '\t');
      complete = complete && !column->back().empty();
    }
    if (!complete || fields.peek() != std::istringstream::traits_type::eof()) {
      reject_line("is not ID, state and failure count with a tab between");
    }
  }
  return batch;
}

}  // namespace ql3::cli
