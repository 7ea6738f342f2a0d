#include "cli/base/output.hpp"

#include <algorithm>
#include <cerrno>
#include <climits>

#include <fcntl.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include <fmt/format.h>

#include "client/base/text.hpp"

namespace ql3::cli {

std::string printable(std::string_view text) { return clean_text(text, std::string_view::npos); }

std::string printable_command(const std::string& command) {
  return printable(command) == command
             ? command
             : "(a command with control characters in it: --json shows it)";
}

void Output::open() {
  struct stat kind {};
  fstat(descriptor_, &kind);
  socket_ = S_ISSOCK(kind.st_mode);
  if (!S_ISFIFO(kind.st_mode) && !S_ISCHR(kind.st_mode)) return;
  if ((fcntl(descriptor_, F_GETFL) & O_ACCMODE) == O_RDONLY) return;  // was closed; see main()
  // Opened anew: O_NONBLOCK on the inherited description would hold for a dispatched program too.
  // Where that is refused, a write may block when somebody else fills the pipe after our look.
  const int own = ::open(fmt::format("/proc/self/fd/{}", descriptor_).c_str(),
                         O_WRONLY | O_NONBLOCK | O_NOCTTY | O_CLOEXEC);
  if (own >= 0) descriptor_ = own;
}

bool Output::put(std::string_view text, int patience) {
  return (!torn_ || write("\n", patience)) && write(text, patience);
}

bool Output::write(std::string_view text, int patience) {
  for (; !text.empty(); torn_ = true) {
    pollfd ready{descriptor_, POLLOUT, 0};
    if (poll(&ready, 1, patience) <= 0) return false;
    // A pipe that is ready has room for this much.
    const std::string_view part = text.substr(0, PIPE_BUF);
    const ssize_t taken =
        socket_ ? send(descriptor_, part.data(), part.size(), MSG_DONTWAIT | MSG_NOSIGNAL)
                : ::write(descriptor_, part.data(), part.size());
    if (taken < 0) {
      broken_ = errno != EAGAIN && errno != EWOULDBLOCK;
      return false;
    }
    text.remove_prefix(static_cast<std::size_t>(taken));
  }
  torn_ = false;
  return true;
}

}  // namespace ql3::cli
