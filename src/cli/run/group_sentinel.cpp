#include "cli/run/group_sentinel.hpp"

#include <algorithm>
#include <cerrno>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <filesystem>
#include <string>
#include <system_error>
#include <tuple>
#include <vector>

#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

namespace ql3::cli::wrapper {

namespace {

// The sentinel must not keep the state file's lock, or the worker's pipes and sockets, open.
void close_all_descriptors_but(int kept) {
  std::vector<int> open_now;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    open_now.push_back(std::stoi(entry.path().filename()));
  }
  for (const int descriptor : open_now) {
    if (descriptor != kept) close(descriptor);
  }
}

}  // namespace

void report_group_signals(int pipe) {
  sigset_t all;
  sigfillset(&all);
  for (;;) {
    const int signal = sigwaitinfo(&all, nullptr);
    const auto byte = static_cast<unsigned char>(signal | group_signal_flag);
    if (signal > 0) std::ignore = write(pipe, &byte, 1);
  }
}

bool can_signal_own_group() { return getpgrp() > 1 || getpid() != 1; }

GroupSentinel::GroupSentinel(void (*work)(int), int descriptor) {
  if (descriptor < 0) return;
  const pid_t outer = getpid();
  process_ = fork();
  if (process_ != 0) return;
  if (prctl(PR_SET_PDEATHSIG, SIGKILL) != 0 || getppid() != outer) _exit(EXIT_FAILURE);
  retitle_helper_process("sentinel");
  close_all_descriptors_but(descriptor);
  work(descriptor);
  _exit(EXIT_SUCCESS);
}

GroupSentinel::~GroupSentinel() {
  // Its number may have been reused if it was reaped before.
  if (process_ <= 0 || waitpid(process_, nullptr, WNOHANG) != 0) return;
  kill(process_, SIGKILL);
  waitpid(process_, nullptr, 0);
}

void retitle_helper_process(std::string_view title) {
  prctl(PR_SET_NAME, std::string(title).c_str());
  char* const words = program_invocation_name;
  std::size_t length = std::strlen(words);
  if (std::string_view(words + length + 1) == "run") length += std::strlen(" run");
  std::fill_n(words, length, ' ');
  title.copy(words, length);
}

}  // namespace ql3::cli::wrapper
