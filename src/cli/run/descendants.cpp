#include "cli/run/descendants.hpp"

#include <cctype>
#include <cerrno>
#include <csignal>
#include <filesystem>
#include <map>
#include <set>
#include <sstream>
#include <string>
#include <string_view>
#include <vector>

#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

namespace {

// Processes are named by their directories here: /proc may belong to an outer PID namespace.
std::string own_proc_entry() {
  std::error_code error;
  return std::filesystem::read_symlink("/proc/self", error);
}

// Empty if the process is gone.
std::string parent_proc_entry(const std::string& entry) {
  const Descriptor file(open(("/proc/" + entry + "/stat").c_str(), O_RDONLY | O_CLOEXEC));
  char buffer[256];
  const ssize_t size = read(file.number(), buffer, sizeof buffer);
  if (size <= 0) return {};
  // The command name may contain spaces and parentheses.
  const std::string_view line(buffer, static_cast<std::size_t>(size));
  std::istringstream fields{std::string(line.substr(line.rfind(')') + 1))};
  std::string state;
  std::string parent;
  fields >> state >> parent;
  return parent;
}

// Parents come before their children.
std::vector<std::string> descendant_proc_entries() {
  std::map<std::string, std::vector<std::string>> children;
  std::error_code error;
  for (const auto& directory : std::filesystem::directory_iterator("/proc", error)) {
    const std::string entry = directory.path().filename();
    if (std::isdigit(static_cast<unsigned char>(entry.front())) == 0) continue;
    const std::string parent = parent_proc_entry(entry);
    if (!parent.empty()) children[parent].push_back(entry);
  }
  std::vector<std::string> found = {own_proc_entry()};
  for (std::size_t at = 0; at < found.size(); ++at) {
    if (const auto family = children.extract(found[at])) {
      found.insert(found.end(), family.mapped().begin(), family.mapped().end());
    }
  }
  found.erase(found.begin());
  return found;
}

// True if the signal was sent or the process is gone.
bool signal_proc_entry(const std::string& entry, int signal) {
  if (own_proc_entry() == std::to_string(getpid())) {
    return kill(std::stoi(entry), signal) == 0 || errno == ESRCH;
  }
  const Descriptor process(open(("/proc/" + entry).c_str(), O_RDONLY | O_CLOEXEC));
  if (!process.open()) return errno == ENOENT || errno == ESRCH;
  return syscall(SYS_pidfd_send_signal, process.number(), signal, nullptr, 0) == 0 ||
         errno == ESRCH;
}

}  // namespace

void signal_descendants(int signal) {
  for (const std::string& entry : descendant_proc_entries()) signal_proc_entry(entry, signal);
}

bool stop_descendants() {
  std::set<std::string> stopped;
  for (bool found_new = true; found_new;) {
    found_new = false;
    for (const std::string& entry : descendant_proc_entries()) {
      if (!stopped.insert(entry).second) continue;
      found_new = true;
      if (!signal_proc_entry(entry, SIGSTOP)) return false;
    }
  }
  return true;
}

}  // namespace ql3::cli::wrapper
