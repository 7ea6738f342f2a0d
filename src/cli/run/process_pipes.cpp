#include "cli/run/process_pipes.hpp"

#include <cerrno>
#include <filesystem>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/fsuid.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

namespace ql3::cli::wrapper {

namespace {

// Docker's root lacks CAP_SYS_PTRACE, and so sees another user's descriptors only as that user.
// Only this thread changes.
class AsOwnerOfProcess {
 public:
  explicit AsOwnerOfProcess(const std::string& process) {
    struct stat entry {};
    if (geteuid() != 0 || stat(("/proc/" + process).c_str(), &entry) != 0) return;
    if (entry.st_uid == 0) return;
    setfsgid(entry.st_gid);
    setfsuid(entry.st_uid);
    has_switched_ = true;
  }
  ~AsOwnerOfProcess() {
    if (!has_switched_) return;
    setfsuid(geteuid());
    setfsgid(getegid());
  }
  AsOwnerOfProcess(const AsOwnerOfProcess&) = delete;
  AsOwnerOfProcess& operator=(const AsOwnerOfProcess&) = delete;

 private:
  bool has_switched_ = false;
};

std::string descriptor_path(const std::string& process, int descriptor) {
  return fmt::format("/proc/{}/fd/{}", process, descriptor);
}

std::optional<PipeId> pipe_behind(const std::string& path) {
  struct stat file {};
  if (stat(path.c_str(), &file) != 0 || !S_ISFIFO(file.st_mode)) return std::nullopt;
  return PipeId{file.st_dev, file.st_ino};
}

// Without free descriptors, the wrapper could neither find its processes nor record their exit.
// The worker has started, so it does not inherit the higher limit.
bool leaves_enough_descriptors(const Descriptor& newest) {
  constexpr rlim_t reserve = 64;
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return false;
  const rlim_t needed = static_cast<rlim_t>(newest.number()) + reserve;
  if (needed < limit.rlim_cur) return true;
  limit.rlim_cur = needed + 1;
  return setrlimit(RLIMIT_NOFILE, &limit) == 0;
}

}  // namespace

std::optional<PipeId> pipe_at(const std::string& process, int descriptor) {
  const AsOwnerOfProcess owner(process);
  return pipe_behind(descriptor_path(process, descriptor));
}

std::optional<std::map<PipeId, int>> pipes_written_by(const std::string& process) {
  const AsOwnerOfProcess owner(process);
  std::map<PipeId, int> pipes;
  std::error_code error;
  for (std::filesystem::directory_iterator each("/proc/" + process + "/fd", error), end;
       !error && each != end; each.increment(error)) {
    // The link's own permissions tell how the file was opened.
    struct stat link {};
    if (lstat(each->path().c_str(), &link) != 0 || (link.st_mode & S_IWUSR) == 0) continue;
    errno = 0;
    const std::optional<PipeId> pipe = pipe_behind(each->path());
    if (!pipe && errno == EACCES) return std::nullopt;
    if (pipe) pipes.emplace(*pipe, std::stoi(each->path().filename()));
  }
  if (error == std::errc::permission_denied) return std::nullopt;
  return pipes;
}

Descriptor open_write_end(const std::string& process, int descriptor, PipeId pipe) {
  // The process may replace the descriptor at any time, and O_PATH has no effect on any file.
  Descriptor found;
  {
    const AsOwnerOfProcess owner(process);
    found = Descriptor(open(descriptor_path(process, descriptor).c_str(), O_PATH | O_CLOEXEC));
  }
  const std::string path = descriptor_path("self", found.number());
  if (pipe_behind(path) != pipe) return Descriptor();
  Descriptor end(open(path.c_str(), O_WRONLY | O_NONBLOCK | O_CLOEXEC));
  if (end.open() && !leaves_enough_descriptors(end)) end.close();
  return end;
}

}  // namespace ql3::cli::wrapper
