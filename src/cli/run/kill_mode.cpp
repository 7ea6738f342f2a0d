#include "cli/run/kill_mode.hpp"

#include <array>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <sstream>
#include <string>
#include <system_error>

#include <fcntl.h>
#include <poll.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/run/processes.hpp"
#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr int systemctl_wait_ms = 2000;

// In systemd's hierarchy, which is the unified one unless cgroup v1 is in use.
std::filesystem::path own_cgroup() {
  std::istringstream lines(proc_entry_file("self", "cgroup").value_or(""));
  std::string unified;
  for (std::string line; std::getline(lines, line);) {
    std::string path = line.substr(line.find(':', line.find(':') + 1) + 1);
    if (line.contains(":name=systemd:")) return path;
    if (line.starts_with("0::")) unified = path;
  }
  return unified;
}

// A unit's PATH often names only the application's programs, so it is not searched.
ProgramStart kill_mode_query(const std::string& unit, bool is_user_unit) {
  ProgramStart query{.paths = {"/usr/bin/systemctl", "/bin/systemctl"},
                     .arguments = {"systemctl", is_user_unit ? "--user" : "--system", "show",
                                   "--property=KillMode", "--", unit},
                     .environment = {},
                     .dies_with_us = true};
  if (const char* const directory = std::getenv("XDG_RUNTIME_DIR"))
    query.environment.push_back(std::string("XDG_RUNTIME_DIR=") + directory);
  return query;
}

// systemctl writes so short an answer at once.
std::string systemctl_answer(ProgramStart query) {
  Pipe output = Pipe::make();
  const Descriptor nothing(open("/dev/null", O_RDWR | O_CLOEXEC));
  query.streams[STDIN_FILENO] = query.streams[STDERR_FILENO] = nothing.number();
  query.streams[STDOUT_FILENO] = output.write_end.number();
  const pid_t child = start_program(query);
  output.write_end.close();
  pollfd event{output.read_end.number(), POLLIN, 0};
  std::array<char, 64> text{};
  const ssize_t size =
      poll(&event, 1, systemctl_wait_ms) == 1 ? read(event.fd, text.data(), text.size()) : 0;
  kill(child, SIGKILL);
  waitpid(child, nullptr, 0);
  return {text.data(), size > 0 ? static_cast<std::size_t>(size) : 0};
}

}  // namespace

bool unit_spares_leftovers() {
  // A user's unit is below the service of that user's manager.
  std::string unit;
  bool is_user_unit = false;
  for (const std::filesystem::path& part : own_cgroup()) {
    if (part.extension() != ".service") continue;
    is_user_unit = unit.starts_with("user@");
    unit = part.string();
  }
  if (unit.empty()) return false;
  try {
    const std::string answer = systemctl_answer(kill_mode_query(unit, is_user_unit));
    return answer == "KillMode=process\n" || answer == "KillMode=none\n";
  } catch (const std::system_error&) {
    return false;
  }
}

}  // namespace ql3::cli::wrapper
