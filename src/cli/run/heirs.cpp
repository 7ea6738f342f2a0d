#include "cli/run/heirs.hpp"

#include <algorithm>
#include <chrono>
#include <csignal>
#include <utility>
#include <vector>

#include <unistd.h>

#include "cli/run/descendants.hpp"
#include "cli/run/processes.hpp"
#include "cli/run/shell_above.hpp"

namespace ql3::cli::wrapper {

namespace {

// Its arguments, joined by spaces. A program that sets its title leaves padding behind it.
std::string command_text(const std::string& process) {
  std::string text = proc_entry_file(process, "cmdline").value_or("");
  std::ranges::replace(text, '\0', ' ');
  return text.erase(text.find_last_not_of(' ') + 1);
}

// What follows "sh -c", or an empty string.
std::string shell_line(const std::string& process) {
  const std::string text = command_text(process);
  const std::size_t option = std::min(text.find(' '), text.size());
  return is_shell(process) && text.substr(option).starts_with(" -c ") ? text.substr(option + 4)
                                                                      : "";
}

// Whether the shell runs "B" or "A && B", and has reached B. Any other shell may itself be the
// worker, and its child a job's program.
bool only_waits_for(const std::string& shell, const std::string& child) {
  const std::string line = shell_line(shell);
  if (line.empty() || line.find_first_of(";|(`\n") != std::string::npos) return false;
  // These run more commands in the shell itself.
  if (line.starts_with(". ") || line.starts_with("source ") || line.starts_with("eval "))
    return false;
  const std::size_t last_join = line.rfind("&& ");
  if (last_join == std::string::npos) return !line.contains("&&");
  return command_text(child).ends_with(line.substr(last_join + 3));
}

// Whether npm, pnpm or yarn has started this shell for a script of package.json.
bool is_package_script(const std::string& shell) {
  const std::string label = "npm_lifecycle_script=";
  const std::string variables = proc_entry_file(shell, "environ").value_or("");
  const std::size_t start = variables.find(label);
  return start != std::string::npos &&
         shell_line(shell).starts_with(variables.c_str() + start + label.size());
}

}  // namespace

void Heirs::find(pid_t command, int signal) {
  // In the /proc of an outer PID namespace, the numbers mean other processes.
  if (std::exchange(signal_, signal) != 0 || own_proc_entry() != std::to_string(getpid())) return;
  const std::vector<ProcessEntry> all = descendant_proc_entries();
  std::string last = std::to_string(command);
  while (std::ranges::count(all, last, &ProcessEntry::parent) == 1) {
    const std::string child = std::ranges::find(all, last, &ProcessEntry::parent)->name;
    if (!only_waits_for(last, child) && !is_package_script(child)) break;
    living_.insert(last = child);
  }
  // Without a handler, it would not finish its job, and a program that it feeds could store half.
  if (((proc_status_number(last, "SigCgt", 16).value_or(0) >> (signal - 1)) & 1U) == 0)
    living_.clear();
}

void Heirs::note_group_signal(pid_t group) {
  for (const std::string& name : living_) {
    if (getpgid(std::stoi(name)) == group) signalled_.insert(name);
  }
}

// Node.js and Go have a handler even if the worker has none, and then die at once. A program that
// such a worker feeds would take the end of its input for a success, before it could be killed.
void Heirs::pause_fed_programs(const std::string& heir) {
  const std::string inherited = proc_entry_link(heir, "fd/0");
  for (const ProcessEntry& each : descendant_proc_entries()) {
    const std::string input = proc_entry_link(each.name, "fd/0");
    if (living_.contains(each.name) || input == inherited ||
        !(input.starts_with("pipe:") || input.starts_with("socket:")))
      continue;
    signal_proc_entry(each.name, SIGSTOP);
    paused_.insert(each.name);
  }
  pause_end_ = BootClock::now() + std::chrono::milliseconds(200);
}

// The pause ends when the worker has taken its signal and survived. The resumption is repeated,
// because su and runuser stop themselves some time after their child has stopped.
void Heirs::resume_fed_programs() {
  const auto may_be_dying = [this](const std::string& name) {
    // A large process takes long to release its memory, and closes its pipes only afterwards.
    return !proc_status_number(name, "VmSize") ||
           ((proc_status_number(name, "ShdPnd", 16).value_or(0) >> (signal_ - 1)) & 1U) != 0;
  };
  if (std::ranges::any_of(living_, may_be_dying))
    pause_end_ = BootClock::now() + std::chrono::milliseconds(200);
  if (BootClock::now() < pause_end_) return;
  std::erase_if(paused_, [](const std::string& name) { return !read_proc_entry(name); });
  for (const std::string& name : paused_) signal_proc_entry(name, SIGCONT);
}

bool Heirs::pass_signal_on() {
  std::erase_if(living_, [this](const std::string& name) {
    const auto entry = read_proc_entry(name);
    if (!entry || entry->ended) return true;
    if (entry->parent == own_proc_entry() && signalled_.insert(name).second) {
      pause_fed_programs(name);
      signal_proc_entry(name, signal_);
    }
    return false;
  });
  return !living_.empty();
}

}  // namespace ql3::cli::wrapper
