#include "client/evidence/process/procfs.hpp"

#include <algorithm>
#include <cerrno>
#include <charconv>
#include <csignal>
#include <filesystem>
#include <sstream>
#include <string_view>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/base/process.hpp"
#include "client/worker/names.hpp"

namespace ql3 {

namespace {

struct ProcFile {
  std::string text;
  int error = 0;
};

ProcFile read_proc_file(const std::string& path) {
  const Descriptor file(open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.number() < 0) return {{}, errno};
  ProcFile result;
  for (char buffer[4096];;) {
    const ssize_t size = read(file.number(), buffer, sizeof buffer);
    if (size < 0) return {{}, errno};
    result.text.append(buffer, static_cast<std::size_t>(size));
    if (static_cast<std::size_t>(size) < sizeof buffer) return result;
  }
}

std::string read_proc_link(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::read_symlink(path, ignored).string();
}

// The fields of the first line as numbers, with 0 for any other field.
std::vector<std::int64_t> proc_numbers(std::string_view line) {
  line = line.substr(0, line.find('\n'));
  std::vector<std::int64_t> numbers;
  std::size_t at = line.find_first_not_of(" \t");
  while (at != std::string_view::npos) {
    std::from_chars(line.data() + at, line.data() + line.size(), numbers.emplace_back());
    at = line.find_first_not_of(" \t", line.find_first_of(" \t", at));
  }
  return numbers;
}

std::vector<std::string> list_proc_pids(std::error_code& error) {
  std::vector<std::string> names;
  for (std::filesystem::directory_iterator entry("/proc", error), end; !error && entry != end;
       entry.increment(error)) {
    const std::string name = entry->path().filename();
    if (name.find_first_not_of("0123456789") != std::string::npos) continue;
    names.push_back(name);
  }
  return names;
}

// Empty if the process is gone. Clears `complete` if it exists but cannot be inspected.
std::vector<std::int64_t> read_namespace_pids(const std::string& pid, bool& complete) {
  constexpr std::string_view label = "\nNSpid:";
  const ProcFile status = read_proc_file(fmt::format("/proc/{}/status", pid));
  if (status.error != 0 && status.error != ENOENT && status.error != ESRCH) complete = false;
  const std::size_t line = status.text.find(label);
  if (line == std::string::npos) return {};
  return proc_numbers(std::string_view(status.text).substr(line + label.size()));
}

}  // namespace

std::string read_host_name() {
  char name[256] = {};
  gethostname(name, sizeof name - 1);
  return name;
}

ProcessPlace read_process_place() {
  ProcessPlace place;
  place.host = normalized_host(read_host_name());
  // The whole machine id is confidential. A quarter of it tells two machines apart.
  place.machine = normalized_id(read_proc_file("/etc/machine-id").text).substr(0, 8);
  place.boot_id = normalized_id(read_proc_file("/proc/sys/kernel/random/boot_id").text);
  if (read_proc_link("/proc/self") != std::to_string(getpid())) return place;
  place.pid_namespace = read_pid_namespace(getpid());
  if (place.whole_host()) return place;
  if (const auto init = read_process(1).process) place.created = init->started;
  return place;
}

ProcessLookup read_process(std::int64_t pid) {
  const std::string directory = fmt::format("/proc/{}", pid);
  const std::string line = read_proc_file(directory + "/stat").text;
  const std::size_t name_end = line.rfind(") ");
  if (name_end == std::string::npos) {
    // kill() also finds the processes that /proc hides.
    const bool gone = kill(static_cast<pid_t>(pid), 0) != 0 && errno == ESRCH;
    return {std::nullopt, !gone};
  }
  // Field numbers from proc(5).
  constexpr std::size_t state = 3, flags = 9, threads = 20, start_ticks = 22;
  constexpr std::int64_t kernel_thread_flag = 0x00200000;
  const std::string_view rest = std::string_view(line).substr(name_end + 2);
  const std::vector<std::int64_t> fields = proc_numbers(rest);
  if (fields.size() <= start_ticks - state) return {std::nullopt, true};
  // A process whose main thread has exited is shown as a zombie while its other threads run.
  if ((rest[0] == 'Z' || rest[0] == 'X') && fields[threads - state] <= 1) return {};

  LiveProcess process;
  process.pid = pid;
  process.started = Uptime(fields[start_ticks - state] * 1'000'000 / sysconf(_SC_CLK_TCK));
  process.suspended = rest[0] == 'T';
  process.kernel_thread = (fields[flags - state] & kernel_thread_flag) != 0;
  // The directory is stamped when it is first looked up, and keeps that time across clock steps.
  if (struct stat status{}; stat(directory.c_str(), &status) == 0) {
    process.existed_at =
        std::chrono::seconds(status.st_ctim.tv_sec) + UnixTime(status.st_ctim.tv_nsec / 1000);
  }
  return {process, false};
}

bool is_frozen_by_cgroup(std::int64_t pid) {
  std::istringstream lines(read_proc_file(fmt::format("/proc/{}/cgroup", pid)).text);
  for (std::string line; std::getline(lines, line);) {
    const std::string path = line.substr(std::min(line.find('/'), line.size()));
    if (line.starts_with("0::/")) {
      const ProcFile events = read_proc_file(fmt::format("/sys/fs/cgroup{}/cgroup.events", path));
      if (events.text.contains("frozen 1")) return true;
    } else if (line.ends_with(":freezer:" + path)) {
      const ProcFile state =
          read_proc_file(fmt::format("/sys/fs/cgroup/freezer{}/freezer.state", path));
      if (state.text == "FROZEN\n") return true;
    }
  }
  return false;
}

std::string read_pid_namespace(std::int64_t pid) {
  return namespace_number(read_proc_link(fmt::format("/proc/{}/ns/pid", pid)));
}

ContainerPids read_container_pids(const ContainerPids& previous) {
  ContainerPids result;
  result.complete = access("/proc/1/status", R_OK) == 0;
  std::error_code error;
  for (const std::string& name : list_proc_pids(error)) {
    struct stat directory {};
    const bool identified = stat(("/proc/" + name).c_str(), &directory) == 0;
    const ContainerPids::ProcessKey key(name, directory.st_ino, directory.st_ctim.tv_nsec);
    const auto known = previous.namespace_pids.find(key);
    const std::vector<std::int64_t> pids = known != previous.namespace_pids.end()
                                               ? known->second
                                               : read_namespace_pids(name, result.complete);
    if (identified && !pids.empty()) result.namespace_pids.emplace(key, pids);
    if (pids.size() > 1) result.pids.emplace(pids.back(), pids.front());
  }
  if (error) result.complete = false;
  return result;
}

}  // namespace ql3
