#include "client/base/process.hpp"

#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <string_view>
#include <system_error>

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <fmt/format.h>

namespace ql3 {

namespace {

[[noreturn]] void fail(int code, const char* what) {
  throw std::system_error(code, std::generic_category(), what);
}

// Above every number that the child uses, so that moving one descriptor into place never overwrites
// another.
Descriptor raised(int low) {
  const int high = fcntl(low, F_DUPFD_CLOEXEC, 10);
  if (high < 0) fail(errno, "could not allocate a file descriptor for the program");
  return Descriptor(high);
}

std::vector<char*> pointers(const std::vector<std::string>& texts) {
  std::vector<char*> all;
  for (const std::string& text : texts) all.push_back(const_cast<char*>(text.c_str()));
  all.push_back(nullptr);
  return all;
}

// Nothing but system calls, as the child shares its parent's memory.
void close_from(int first) noexcept {
// Kernels have it from 5.9 on; the name with SYS_ came to the C library later.
#ifdef __NR_close_range
  if (syscall(__NR_close_range, first, ~0U, 0) == 0) return;
#endif
  for (int number = first; number < 1024; ++number) close(number);
}

// What the child needs, made before the fork.
struct Child {
  char* const* paths;
  char* const* arguments;
  char* const* environment;
  int streams[3];
  int report;
  pid_t parent;
  bool dies_with_us;
};

// Between fork and exec of a process with threads: async-signal-safe calls only. When it cannot
// become the program, it writes its errno to the report and ends.
[[noreturn]] void become(const Child& child) noexcept {
  int report = child.report;
  const auto give_up = [&report](int code) {
    [[maybe_unused]] const ssize_t written = write(report, &code, sizeof code);
    _exit(127);
  };
  if (setpgid(0, 0) != 0) give_up(errno);
  if (child.dies_with_us) {
    if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0) give_up(errno);
    // The parent may have died before the line above.
    if (getppid() != child.parent) _exit(127);
  }
  struct sigaction standard {};
  standard.sa_handler = SIG_DFL;
  for (int number = 1; number < NSIG; ++number) {
    if (child.dies_with_us || number == SIGPIPE) sigaction(number, &standard, nullptr);
  }
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  for (int number = 0; number <= 2; ++number) {
    if (child.streams[number] >= 0 && dup2(child.streams[number], number) < 0) give_up(errno);
    // A stream that our caller has closed was opened the wrong way round (see main). The program
    // finds one that is empty, or takes everything: that nobody reads it is no reason to fail.
    const int wrong = number == 0 ? O_WRONLY : O_RDONLY;
    if ((fcntl(number, F_GETFL) & O_ACCMODE) != wrong) continue;
    dup2(open("/dev/null", number == 0 ? O_RDONLY : O_WRONLY), number);
  }
  constexpr int last = 3;
  if (dup3(report, last, O_CLOEXEC) < 0) give_up(errno);
  report = last;
  // What other libraries opened without the close-on-exec flag must not reach the program.
  close_from(last + 1);
  // As a shell does: a file that may not be run is remembered, one that does not exist is not.
  int code = ENOENT;
  for (char* const* path = child.paths; *path != nullptr; ++path) {
    execve(*path, child.arguments, child.environment);
    if (errno == EACCES) {
      code = EACCES;
    } else if (errno != ENOENT && errno != ENOTDIR) {
      give_up(errno);
    }
  }
  give_up(code);
  _exit(127);
}

void make_nonblocking(const Descriptor& descriptor) {
  if (fcntl(descriptor.number(), F_SETFL, O_NONBLOCK) != 0)
    fail(errno, "could not create a pipe for the program");
}

}  // namespace

Descriptor& Descriptor::operator=(Descriptor&& other) noexcept {
  if (this != &other) {
    close();
    number_ = other.release();
  }
  return *this;
}

void Descriptor::close() noexcept {
  if (number_ >= 0) ::close(number_);
  number_ = -1;
}

int Descriptor::release() noexcept {
  const int number = number_;
  number_ = -1;
  return number;
}

Pipe Pipe::make() {
  int ends[2];
  if (pipe2(ends, O_CLOEXEC) != 0) fail(errno, "could not create a pipe for the program");
  return {Descriptor(ends[0]), Descriptor(ends[1])};
}

pid_t start_program(const ProgramStart& start) {
  const std::vector<char*> paths = pointers(start.paths), arguments = pointers(start.arguments),
                           environment = pointers(start.environment);
  Pipe report = Pipe::make();
  report.write_end = raised(report.write_end.number());
  Child made{paths.data(),      arguments.data(),          environment.data(),
             {-1, -1, -1},      report.write_end.number(), getpid(),
             start.dies_with_us};
  Descriptor streams[3];
  for (int number = 0; number <= 2; ++number) {
    if (start.streams[number] < 0) continue;
    streams[number] = raised(start.streams[number]);
    made.streams[number] = streams[number].number();
  }
  const pid_t child = fork();
  if (child < 0) fail(errno, "could not create a process for the program");
  if (child == 0) become(made);
  report.write_end.close();
  int code = 0;
  ssize_t got;
  do got = read(report.read_end.number(), &code, sizeof code);
  while (got < 0 && errno == EINTR);
  if (got == static_cast<ssize_t>(sizeof code)) {
    while (waitpid(child, nullptr, 0) < 0 && errno == EINTR) {
    }
    fail(code, "the program cannot be run");
  }
  return child;
}

std::vector<std::string> program_paths(const std::string& program) {
  if (program.find('/') != std::string::npos) return {program};
  const char* const path = std::getenv("PATH");
  std::string_view rest = path != nullptr ? path : "/usr/local/bin:/usr/bin:/bin";
  std::vector<std::string> paths;
  while (!rest.empty() && !program.empty()) {
    const std::size_t colon = rest.find(':');
    const std::string_view folder = rest.substr(0, colon);
    // An empty entry means the present folder: a program is never found there by accident.
    if (!folder.empty()) paths.push_back(fmt::format("{}/{}", folder, program));
    rest = colon == std::string_view::npos ? std::string_view() : rest.substr(colon + 1);
  }
  return paths;
}

ChildProcess::ChildProcess(const std::string& path, const std::vector<std::string>& environment) {
  Pipe in = Pipe::make(), out = Pipe::make(), err = Pipe::make();
  make_nonblocking(in.write_end);
  make_nonblocking(out.read_end);
  make_nonblocking(err.read_end);
  child_ = start_program({{path},
                          {path},
                          environment,
                          {in.read_end.number(), out.write_end.number(), err.write_end.number()},
                          true});
  end_ = Descriptor(static_cast<int>(syscall(SYS_pidfd_open, child_, 0)));
  input = std::move(in.write_end);
  output = std::move(out.read_end);
  errors = std::move(err.read_end);
}

ChildProcess::~ChildProcess() { kill_and_wait(); }

bool ChildProcess::ended() const noexcept {
  siginfo_t info{};
  return child_ < 0 ||
         (waitid(P_PID, static_cast<id_t>(child_), &info, WEXITED | WNOWAIT | WNOHANG) == 0 &&
          info.si_pid != 0);
}

int ChildProcess::kill_and_wait() noexcept {
  if (child_ < 0) return status_;
  // Before the wait: while the child is not reaped its number cannot become another group's.
  kill(-child_, SIGKILL);
  while (waitpid(child_, &status_, 0) < 0 && errno == EINTR) {
  }
  child_ = -1;
  return status_;
}

std::string describe_end(int wait_status) {
  if (WIFSIGNALED(wait_status)) return fmt::format("signal {}", WTERMSIG(wait_status));
  if (WEXITSTATUS(wait_status) != 0) return fmt::format("exit status {}", WEXITSTATUS(wait_status));
  return {};
}

}  // namespace ql3
