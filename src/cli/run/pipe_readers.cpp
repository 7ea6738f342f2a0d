#include "cli/run/pipe_readers.hpp"

#include <chrono>
#include <optional>
#include <utility>

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/run/descendants.hpp"

namespace ql3::cli::wrapper {

namespace {

// A reader usually ends with its input, and needs a moment for the last lines.
constexpr std::chrono::seconds time_for_last_lines{2};

using PipeId = std::pair<dev_t, ino_t>;
// For each orphan, the orphans whose output it reads, including that of their descendants.
using Suppliers = std::map<std::string, std::set<std::string>>;

std::optional<PipeId> pipe_at(const std::string& process, int descriptor) {
  struct stat status {};
  const std::string path = fmt::format("/proc/{}/fd/{}", process, descriptor);
  if (stat(path.c_str(), &status) != 0 || !S_ISFIFO(status.st_mode)) return std::nullopt;
  return PipeId{status.st_dev, status.st_ino};
}

Suppliers suppliers_in(const std::vector<ProcessEntry>& tree,
                       const std::set<std::string>& heeding) {
  const std::string self = own_proc_entry();
  std::map<std::string, std::string> orphan_above;
  std::map<PipeId, std::set<std::string>> writers;
  for (const ProcessEntry& entry : tree) {
    const std::string orphan = entry.parent == self ? entry.name : orphan_above[entry.parent];
    orphan_above[entry.name] = orphan;
    // A writer that ignores the signal will not end, and its reader may be the worker.
    if (!heeding.contains(entry.name)) continue;
    for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
      if (const auto pipe = pipe_at(entry.name, stream)) writers[*pipe].insert(orphan);
    }
  }
  Suppliers suppliers;
  for (const ProcessEntry& entry : tree) {
    if (entry.parent != self) continue;
    const auto input = pipe_at(entry.name, STDIN_FILENO);
    suppliers[entry.name] = input ? writers[*input] : std::set<std::string>();
  }
  return suppliers;
}

// Such a reader would wait forever: the writer is its own child, or reads its output in turn.
bool waits_for_itself(const std::string& reader, const Suppliers& suppliers) {
  std::set<std::string> awaited;
  for (std::vector<std::string> open{reader}; !open.empty();) {
    const std::string next = std::move(open.back());
    open.pop_back();
    for (const std::string& supplier : suppliers.at(next)) {
      if (awaited.insert(supplier).second) open.push_back(supplier);
    }
  }
  return awaited.contains(reader);
}

}  // namespace

void PipeReaders::note_processes_heeding(int signal) {
  heeding_.merge(descendants_heeding(signal));
}

std::set<std::string> PipeReaders::spared(const std::vector<ProcessEntry>& tree) {
  const Clock::Time now = BootClock::now();
  const Suppliers suppliers = suppliers_in(tree, heeding_);
  std::set<std::string> readers;
  for (const auto& [orphan, writers] : suppliers) {
    if (!writers.empty() && !waits_for_itself(orphan, suppliers))
      spared_until_[orphan] = now + time_for_last_lines;
    if (now < spared_until_[orphan]) readers.insert(orphan);
  }
  return readers;
}

}  // namespace ql3::cli::wrapper
