#include "cli/run/state_file.hpp"

#include <chrono>
#include <csignal>
#include <exception>
#include <optional>

#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/log.hpp"
#include "cli/run/death_proof.hpp"
#include "cli/run/server_response.hpp"
#include "cli/run/system.hpp"
#include "client/base/text.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr std::chrono::days state_file_retention{7};

// "ql3-" and the tag's digits.
std::string state_file_name(std::string tag) { return tag.replace(3, 1, "-"); }

bool is_state_file_name(const std::string& name) {
  return name.size() == 20 && name.starts_with("ql3-") &&
         name.find_first_not_of("0123456789abcdef", 4) == std::string::npos;
}

Milliseconds unix_time_now() {
  return std::chrono::floor<Milliseconds>(std::chrono::system_clock::now().time_since_epoch());
}

std::string state_file_login(const Launch& launch) {
  return ascii_text(connection_setting(launch.database, "user") + "@" +
                    connection_setting(launch.database, "dbname"));
}

bool append_state_line(const Descriptor& file, const nlohmann::json& object) {
  const std::string line = object.dump() + "\n";
  return write(file.number(), line.data(), line.size()) == static_cast<ssize_t>(line.size());
}

// Throws if the file is incomplete, as it is just after its creation.
std::optional<Predecessor> read_predecessor(const Launch& launch, const Descriptor& file,
                                            const std::filesystem::path& path, bool unlocked) {
  const std::string text = read_to_end(file.number()).value_or("");
  const std::size_t first_end = text.find('\n');
  const auto start = nlohmann::json::parse(text.substr(0, first_end));
  if (start.at("login") != state_file_login(launch)) return std::nullopt;

  const Milliseconds age = unix_time_now() - Milliseconds(start.at("started").get<std::int64_t>());
  const std::string tag = path.filename().string().replace(3, 1, ":");
  if (start.at("tag") != tag) return std::nullopt;
  const Incarnation incarnation{tag, start.at("host"), start.at("pid"),
                                BootClock::now() - std::max(age, Milliseconds(0))};

  // An observed exit is true in any copy of the file, and on any host.
  const auto end = nlohmann::json::parse(text.substr(first_end + 1), nullptr, false);
  if (end.is_object() && end.contains("wait_status")) {
    return Predecessor{incarnation, end.at("wait_status"), path};
  }
  // Only SIGKILL ends both processes of a wrapper without that line, and the worker gets it too.
  if (unlocked && proves_death(start.at("place"), file, tag)) {
    return Predecessor{incarnation, SIGKILL, path};
  }
  return std::nullopt;
}

}  // namespace

StateFile::StateFile(const Launch& launch) {
  if (launch.state_directory.empty()) return;
  const Incarnation& self = launch.self;
  try {
    std::filesystem::create_directories(launch.state_directory);
    path_ = std::filesystem::path(launch.state_directory) / state_file_name(self.tag);
    file_ = Descriptor(checked(
        open(path_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_APPEND | O_CLOEXEC, S_IRUSR | S_IWUSR),
        "open"));
    // Locked before it has content, and a successor locks only a file that has.
    const bool locked = flock(file_.number(), LOCK_EX | LOCK_NB) == 0;
    const std::string obstacle =
        locked ? obstacle_to_proof(file_, self.tag) : "its file system has no locks";
    if (!obstacle.empty()) {
      log::warn("--state keeps only observed exits, and cannot prove other deaths: {}", obstacle);
    }
    const nlohmann::json start = {{"tag", self.tag},
                                  {"host", self.host},
                                  {"pid", self.pid},
                                  {"started", unix_time_now().count()},
                                  {"login", state_file_login(launch)},
                                  {"place", obstacle.empty() ? place_of_proof(file_) : nullptr}};
    checked(append_state_line(file_, start) ? 0 : -1, "write");
  } catch (const std::system_error& error) {
    log::warn("ignoring --state {}: {}", launch.state_directory, error.code().message());
    remove();
    file_.close();
  }
}

bool StateFile::note_exit(int wait_status) const {
  return file_.open() && append_state_line(file_, {{"wait_status", wait_status}});
}

void StateFile::remove() const {
  if (file_.open()) unlink(path_.c_str());
}

std::vector<Predecessor> ended_predecessors(const Launch& launch) {
  std::vector<Predecessor> ended;
  std::error_code error;
  for (std::filesystem::directory_iterator entry(launch.state_directory, error), end;
       !error && entry != end; entry.increment(error)) {
    const std::filesystem::path& path = entry->path();
    const std::string name = path.filename();
    if (!is_state_file_name(name) || name == state_file_name(launch.self.tag)) continue;
    const Descriptor file(open(path.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    struct stat status {};
    // In a directory such as /tmp, another user could forge the exit of a live worker.
    if (fstat(file.number(), &status) != 0 || !S_ISREG(status.st_mode) ||
        status.st_uid != geteuid() || (status.st_mode & S_IWOTH) != 0 || status.st_size == 0) {
      continue;
    }
    // Shared, so that successors do not mistake each other for the file's wrapper.
    const bool unlocked = flock(file.number(), LOCK_SH | LOCK_NB) == 0;
    try {
      if (auto predecessor = read_predecessor(launch, file, path, unlocked)) {
        ended.push_back(std::move(*predecessor));
        continue;
      }
    } catch (const nlohmann::json::exception&) {
      // Damaged, or still being written: it is evidence of nothing.
    }
    const auto age = unix_time_now() - std::chrono::seconds(status.st_mtime);
    if (unlocked && age > state_file_retention) unlink(path.c_str());
  }
  return ended;
}

}  // namespace ql3::cli::wrapper
