#include "cli/run/processes.hpp"

#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <iterator>
#include <map>
#include <sstream>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>

#include "cli/run/system.hpp"
#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

std::string own_proc_entry() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self", error);
}

std::optional<std::string> proc_entry_file(const std::string& name, std::string_view file) {
  const std::string path = fmt::format("/proc/{}/{}", name, file);
  const Descriptor opened(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  return read_to_end(opened.number());
}

std::optional<ProcessEntry> read_proc_entry(const std::string& name) {
  const std::string line = proc_entry_file(name, "stat").value_or("");
  // The command name may contain spaces and parentheses.
  std::istringstream rest(line.substr(line.rfind(')') + 1));
  const std::vector<std::string> fields{std::istream_iterator<std::string>(rest), {}};
  // Field numbers from proc(5).
  constexpr std::size_t state = 3, parent = 4, flags = 9, threads = 20, start_time = 22;
  constexpr std::uint64_t forked_without_exec = 0x40;
  if (fields.size() <= start_time - state) return std::nullopt;
  const auto number = [&](std::size_t field) {
    return std::strtoull(fields[field - state].c_str(), nullptr, 10);
  };
  return ProcessEntry{name, fields[parent - state], number(start_time),
                      fields.front() == "Z" && number(threads) <= 1,
                      (number(flags) & forked_without_exec) != 0};
}

std::vector<ProcessEntry> all_proc_entries() {
  std::vector<ProcessEntry> entries;
  std::error_code error;
  for (const auto& directory : std::filesystem::directory_iterator("/proc", error)) {
    const std::string name = directory.path().filename();
    if (std::isdigit(static_cast<unsigned char>(name.front())) == 0) continue;
    if (auto entry = read_proc_entry(name)) entries.push_back(std::move(*entry));
  }
  return entries;
}

std::vector<ProcessEntry> descendant_proc_entries() {
  std::map<std::string, std::vector<ProcessEntry>> children;
  for (const ProcessEntry& entry : all_proc_entries()) children[entry.parent].push_back(entry);
  std::vector<ProcessEntry> found = std::move(children[own_proc_entry()]);
  for (std::size_t at = 0; at < found.size(); ++at) {
    if (const auto family = children.extract(found[at].name)) {
      found.insert(found.end(), family.mapped().begin(), family.mapped().end());
    }
  }
  return found;
}

std::optional<std::uint64_t> proc_status_number(const std::string& name, std::string_view label,
                                                int base) {
  const std::string status = proc_entry_file(name, "status").value_or("");
  const std::string start = fmt::format("\n{}:", label);
  const std::size_t line = status.find(start);
  if (line == std::string::npos) return std::nullopt;
  return std::strtoull(status.c_str() + line + start.size(), nullptr, base);
}

}  // namespace ql3::cli::wrapper
