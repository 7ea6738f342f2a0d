#include "cli/run/shell_above.hpp"

#include <algorithm>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <optional>

#include "cli/base/log.hpp"
#include "cli/run/processes.hpp"

namespace ql3::cli::wrapper {

namespace {

std::string pid_of(const std::string& process) {
  const std::optional<int> nested = nested_pid(process);
  return nested ? std::to_string(*nested) : process;
}

// A trap may pass the signal on. An interactive shell handles or ignores it too.
bool takes_default_action(const std::string& process) {
  const std::uint64_t changed = proc_status_number(process, "SigCgt", 16).value_or(0) |
                                proc_status_number(process, "SigIgn", 16).value_or(0);
  return ((changed >> (SIGTERM - 1U)) & 1U) == 0;
}

// Whether a deploy signals this shell. A warning below any other, such as that of cron, would be
// noise in every run.
bool gets_stop_signal(const ProcessEntry& shell) {
  const std::string pid = pid_of(shell.name);
  const char* const unit_process = std::getenv("SYSTEMD_EXEC_PID");
  return pid == "1" || is_minimal_init(shell.parent) ||
         (unit_process != nullptr && pid == unit_process) ||
         std::getenv("npm_lifecycle_event") != nullptr ||
         std::getenv("SUPERVISOR_ENABLED") != nullptr;
}

}  // namespace

bool is_shell(const std::string& process) {
  // The name in "comm" is that of the script, and busybox is one program for many commands.
  const std::string words = proc_entry_file(process, "cmdline").value_or("");
  const std::string program = std::filesystem::path(words.substr(0, words.find('\0'))).filename();
  const auto shells = {"sh", "ash", "dash", "bash", "ksh", "zsh"};
  return std::ranges::count(shells, program) > 0;
}

bool is_minimal_init(const std::string& process) {
  const auto names = {"tini\n",      "tini-static\n", "docker-init\n",
                      "dumb-init\n", "catatonit\n",   "podman-init\n"};
  return std::ranges::count(names, proc_entry_file(process, "comm").value_or("")) > 0;
}

bool is_pause_process(const std::string& process) {
  const std::string name = proc_entry_file(process, "comm").value_or("");
  // Without that option, catatonit is the init process of a single container.
  if (name == "catatonit\n")
    return proc_entry_file(process, "cmdline").value_or("").ends_with(std::string("\0-P\0", 4));
  return name == "pause\n" || name == "pod\n";
}

void warn_of_shell_above() {
  std::optional<ProcessEntry> top_shell;
  for (auto entry = read_proc_entry("self"); entry && is_shell(entry->parent);) {
    if (!takes_default_action(entry->parent)) return;
    top_shell = entry = read_proc_entry(entry->parent);
  }
  if (!top_shell || !gets_stop_signal(*top_shell)) return;
  log::warn(
      "a deploy may count as a crash, because the shell that started ql3 run does not pass SIGTERM "
      "on; write \"exec ql3 run\", and replace \"| tee log\" with \"> >(tee log)\" in bash");
}

}  // namespace ql3::cli::wrapper
