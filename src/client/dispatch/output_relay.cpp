#include "client/dispatch/output_relay.hpp"

#include <cerrno>
#include <csignal>
#include <cstddef>
#include <string_view>
#include <system_error>
#include <utility>

#include <poll.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

namespace ql3 {

namespace {

bool output_and_errors_share_a_file() noexcept {
  struct stat output {};
  struct stat errors {};
  return fstat(STDOUT_FILENO, &output) == 0 && fstat(STDERR_FILENO, &errors) == 0 &&
         output.st_dev == errors.st_dev && output.st_ino == errors.st_ino;
}

class RelayProcess {
 public:
  RelayProcess(int input, int control) noexcept : input_(input), control_(control) {}

  [[noreturn]] void run() noexcept {
    // Like the program, the relay must survive signals sent to the dispatcher's process group.
    setpgid(0, 0);
    sigset_t all;
    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, nullptr);
    close(STDIN_FILENO);
    for (;;) {
      pollfd ready[] = {{control_, POLLIN, 0}, {input_, POLLIN, 0}};
      if (poll(ready, 2, -1) <= 0) continue;
      if (ready[0].revents != 0) {
        serve_dispatcher();
      } else if (forward_chunk() <= 0) {
        end_line();
        _exit(0);
      }
    }
  }

 private:
  void serve_dispatcher() noexcept {
    const int control = std::exchange(control_, -1);
    char request = 0;
    if (read(control, &request, 1) != 1) return;  // The dispatcher died; no report will follow.
    pollfd input{input_, POLLIN, 0};
    // With no writer left, run() reaches the end of the input, and exiting is the reply.
    if (poll(&input, 1, 0) > 0 && (input.revents & POLLHUP) != 0) return;
    int pending = 0;
    ioctl(input_, FIONREAD, &pending);
    while (pending > 0) {
      const ssize_t count = forward_chunk();
      if (count <= 0) break;
      pending -= static_cast<int>(count);
    }
    end_line();
    dup2(STDERR_FILENO, STDOUT_FILENO);
    send(control, &request, 1, MSG_NOSIGNAL);
  }

  ssize_t forward_chunk() noexcept {
    char buffer[65536];
    const ssize_t count = read(input_, buffer, sizeof buffer);
    if (count > 0) emit({buffer, static_cast<std::size_t>(count)});
    return count;
  }

  void end_line() noexcept {
    if (line_is_open_) emit("\n");
  }

  void emit(std::string_view data) noexcept {
    line_is_open_ = data.back() != '\n';
    while (!data.empty()) {
      const ssize_t count = write(STDOUT_FILENO, data.data(), data.size());
      if (count >= 0) {
        data.remove_prefix(static_cast<std::size_t>(count));
      } else if (errno == EAGAIN) {
        pollfd output{STDOUT_FILENO, POLLOUT, 0};
        poll(&output, 1, -1);
      } else if (errno == EPIPE) {
        _exit(0);  // The program sees a broken pipe, as it would without the relay.
      } else {
        return;  // A full disk must not kill the program. Writing the report will fail too.
      }
    }
  }

  int input_;
  int control_;
  bool line_is_open_ = false;
};

}  // namespace

OutputRelay::OutputRelay() {
  if (isatty(STDOUT_FILENO) != 0) return;  // The program keeps its terminal.
  Pipe pipe = Pipe::make();
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) {
    throw std::system_error(errno, std::generic_category(), "could not create a socket pair");
  }
  control_ = Descriptor(ends[0]);
  const Descriptor relay_end(ends[1]);
  input_ = std::move(pipe.write_end);
  // After 2>&1, both streams take the same path so that they stay in order.
  carries_errors_ = output_and_errors_share_a_file();
  process_ = fork();
  if (process_ < 0) {
    throw std::system_error(errno, std::generic_category(), "could not start the output relay");
  }
  if (process_ == 0) {
    input_.close();
    control_.close();
    RelayProcess(pipe.read_end.number(), relay_end.number()).run();
  }
}

void OutputRelay::finish(bool program_ran) noexcept {
  if (process_ < 0) {
    // The cursor position on a terminal is unknown, and a blank line there does no harm.
    if (program_ran) {
      [[maybe_unused]] const ssize_t written = write(STDOUT_FILENO, "\n", 1);
    }
    return;
  }
  input_.close();
  char message = 0;
  send(control_.number(), &message, 1, MSG_NOSIGNAL);
  ssize_t count;
  do count = read(control_.number(), &message, 1);
  while (count < 0 && errno == EINTR);
  if (count <= 0) waitpid(process_, nullptr, 0);
}

}  // namespace ql3
