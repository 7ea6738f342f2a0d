#include "client/dispatch/program.hpp"

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <string_view>
#include <system_error>

#include <fcntl.h>
#include <poll.h>
#include <sys/eventfd.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fmt/format.h>

#include "client/base/process.hpp"
#include "client/input/files.hpp"
#include "core/dispatch_result.hpp"

extern char** environ;

namespace ql3 {

namespace {

std::vector<std::string> environment_of(const ProgramOptions& options) {
  const auto name = [](std::string_view variable) {
    return variable.substr(0, variable.find('='));
  };
  std::vector<std::string> all = options.environment;
  for (char** entry = environ; entry != nullptr && *entry != nullptr; ++entry) {
    const bool ours =
        std::any_of(options.environment.begin(), options.environment.end(),
                    [&](const std::string& own) { return name(own) == name(*entry); });
    if (!ours) all.emplace_back(*entry);
  }
  return all;
}

// True when the child has ended, false when `stop` came first.
bool wait_for_end(pid_t child, std::stop_token stop) {
  const Descriptor ended(static_cast<int>(syscall(SYS_pidfd_open, child, 0)));
  const Descriptor woken(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK));
  const std::stop_callback wake(stop, [&woken] {
    const std::uint64_t one = 1;
    [[maybe_unused]] const ssize_t written = write(woken.number(), &one, sizeof one);
  });
  for (;;) {
    siginfo_t info{};
    // WNOWAIT: the status is taken once, by the caller. Any error also ends the waiting.
    if (waitid(P_PID, static_cast<id_t>(child), &info, WEXITED | WNOWAIT | WNOHANG) != 0 ||
        info.si_pid != 0) {
      return true;
    }
    if (stop.stop_requested()) return false;
    pollfd ready[] = {{woken.number(), POLLIN, 0}, {ended.number(), POLLIN, 0}};
    // Without pidfds or an eventfd: a look from time to time.
    poll(ready, 2, ended.open() && woken.open() ? -1 : 50);
  }
}

CallResult result_of(const ProgramOptions& options, int status) {
  const std::string& program = options.command.front();
  if (!WIFEXITED(status)) {
    return {outcome::unknown, fmt::format("{} was ended by signal {}", program, WTERMSIG(status)),
            false};
  }
  const int code = WEXITSTATUS(status);
  const auto is_in = [code](const std::vector<int>& declared) {
    return std::find(declared.begin(), declared.end(), code) != declared.end();
  };
  const outcome what = code == 0                          ? outcome::succeeded
                       : is_in(options.not_sent_statuses) ? outcome::not_sent
                       : is_in(options.failed_statuses)   ? outcome::failed
                                                          : outcome::unknown;
  return {what, fmt::format("{} ended with exit status {}", program, code), false};
}

}  // namespace

CallResult run_program(const ProgramOptions& options, const DispatchStop& stop,
                       const std::function<void(int)>& began) {
  const std::string& program = options.command.front();
  pid_t child = -1;
  try {
    const Descriptor nothing(open("/dev/null", O_RDONLY | O_CLOEXEC));
    if (!nothing.open()) throw std::system_error(errno, std::generic_category());
    child = start_program(
        {program_paths(program),
         options.command,
         environment_of(options),
         {options.pass_input ? -1 : nothing.number(), options.output, options.errors}});
  } catch (const std::system_error& error) {
    std::string problem = input::describe_script_problem(program);
    if (problem.empty()) problem = error.code().message();
    return {outcome::not_sent, fmt::format("{} was not started: {}", program, problem), false};
  }
  try {
    if (began) began(child);
  } catch (...) {
    // A listener that fails must not cost the result.
  }
  if (!wait_for_end(child, stop.detaching)) {
    return {outcome::unknown, fmt::format("{}{}{}", program, left_running_mark, child), true};
  }
  int status = 0;
  pid_t ended;
  do ended = waitpid(child, &status, 0);
  while (ended < 0 && errno == EINTR);
  if (ended != child) {
    return {outcome::unknown, fmt::format("the exit status of {} is unknown", program), false};
  }
  return result_of(options, status);
}

}  // namespace ql3
