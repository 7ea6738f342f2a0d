#include "cli/run/gradual_resume.hpp"

#include <csignal>
#include <limits>
#include <vector>

#include "cli/run/descendants.hpp"
#include "cli/run/processes.hpp"

namespace ql3::cli::wrapper {

namespace {

// How often the main thread has gone to sleep; the maximum if the process has ended.
std::uint64_t sleep_count(const std::string& name) {
  constexpr std::uint64_t ended = std::numeric_limits<std::uint64_t>::max();
  const auto entry = read_proc_entry(name);
  if (!entry || entry->ended) return ended;
  return proc_status_number(name, "voluntary_ctxt_switches").value_or(ended);
}

}  // namespace

GradualResume::GradualResume(Clock::Time latest) : latest_(latest) {
  const std::vector<ProcessEntry> entries = descendant_proc_entries();
  const std::string keeper = own_proc_entry();
  for (const ProcessEntry& entry : entries) {
    if (!entry.forked || entry.ended || entry.parent == keeper) continue;
    sleeping_children_[entry.parent][entry.name] = sleep_count(entry.name);
  }
  for (const ProcessEntry& entry : entries) {
    if (!sleeping_children_.contains(entry.name)) signal_proc_entry(entry.name, SIGCONT);
  }
}

bool GradualResume::step() {
  std::erase_if(sleeping_children_, [](const auto& family) {
    return family.second.empty() && signal_proc_entry(family.first, SIGCONT);
  });
  // The first sleep continues the interrupted one. The second follows a turn of the child's loop.
  for (auto& [parent, children] : sleeping_children_) {
    std::erase_if(children,
                  [](const auto& child) { return sleep_count(child.first) - child.second >= 2; });
  }
  return !sleeping_children_.empty() && BootClock::now() < latest_;
}

}  // namespace ql3::cli::wrapper
