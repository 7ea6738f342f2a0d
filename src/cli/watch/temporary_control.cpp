#include "cli/watch/temporary_control.hpp"

#include <cerrno>
#include <cstdlib>
#include <ctime>
#include <stdexcept>
#include <system_error>

#include <fcntl.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/exit_code.hpp"
#include "cli/log.hpp"
#include "cli/command.hpp"
#include "cli/watch/bridge/mirror_schema.hpp"

namespace ql3::cli::watch {

namespace {

constexpr std::string_view temporary_prefix = "ql3-operator-";
// A directory is locked just after it is created.
constexpr std::time_t unlocked_seconds_max = 60;

// A command that is killed, as by Ctrl-C, leaves its directory behind.
void remove_abandoned_directories(const std::filesystem::path& parent) {
  std::error_code ignored;
  for (const auto& entry : std::filesystem::directory_iterator(parent, ignored)) {
    struct stat status {};
    if (!entry.path().filename().string().starts_with(temporary_prefix) ||
        lstat(entry.path().c_str(), &status) != 0 || !S_ISDIR(status.st_mode) ||
        status.st_uid != geteuid() || std::time(nullptr) - status.st_mtime < unlocked_seconds_max) {
      continue;
    }
    const Descriptor lock(open((entry.path() / "lock").c_str(), O_RDWR | O_CLOEXEC | O_NOFOLLOW));
    if (lock.open() && flock(lock.number(), LOCK_EX | LOCK_NB) == 0) {
      std::filesystem::remove_all(entry.path(), ignored);
    }
  }
}

}  // namespace

TemporaryControl::Directory::Directory() {
  const char* const chosen = std::getenv("TMPDIR");
  const std::filesystem::path parent =
      std::filesystem::absolute(chosen != nullptr && *chosen != '\0' ? chosen : "/tmp");
  remove_abandoned_directories(parent);
  std::string name = (parent / temporary_prefix).string() + std::string(6, 'X');
  if (mkdtemp(name.data()) == nullptr) {
    throw std::invalid_argument(
        fmt::format("cannot create a temporary server in {}: {}; set TMPDIR to another directory",
                    parent.string(), std::generic_category().message(errno)));
  }
  path = name;
}

TemporaryControl::Directory::~Directory() {
  std::error_code ignored;
  std::filesystem::remove_all(path, ignored);
}

TemporaryControl::TemporaryControl(const ConnectionOptions& queue,
                                   const std::vector<SourceName>& names)
    : server_(directory_.path, PrivateServer::Lifetime::temporary) {
  const std::vector<Source> sources = describe_sources(queue, names);
  std::vector<std::string> kinds;
  kinds.reserve(sources.size());
  for (const Source& source : sources) kinds.push_back(source.kind);
  server_.open(kinds);
  const ConnectionOptions control = connection_to({address().dsn()});
  install_mirrors(control, sources, true);
  synchronizer_.emplace(
      queue, control, sources,
      Participant{.name = default_owner(), .has_cache = true, .supervises = false}, findings_);
  synchronizer_->start([this] {
    if (const std::optional<std::string> cause = server_.maintain()) {
      log::error("{}", *cause);
      _exit(unreachable);
    }
  });
}

}  // namespace ql3::cli::watch
