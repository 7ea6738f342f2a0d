#include "cli/run/state_file.hpp"

#include <cerrno>
#include <chrono>
#include <csignal>
#include <exception>
#include <map>
#include <optional>
#include <set>
#include <string_view>

#include <fcntl.h>
#include <nlohmann/json.hpp>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/base/log.hpp"
#include "cli/run/death_proof.hpp"
#include "cli/run/server_response.hpp"
#include "cli/run/system.hpp"
#include "client/base/text.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr std::chrono::days state_file_retention{7};
// For an exit that this server does not know. The worker's last commit may still arrive, and the
// same address can lead elsewhere from another container.
constexpr std::chrono::hours unknown_exit_retention{1};
constexpr std::chrono::seconds unknown_exit_pause{30};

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

std::string state_file_server(const Launch& launch) {
  std::string address;
  for (const char* keyword : {"service", "host", "hostaddr", "port"}) {
    address += connection_setting(launch.database, keyword) + " ";
  }
  return ascii_text(address);
}

// What this process has already done about the files that it could not use.
struct UnusedStateFiles {
  std::set<std::string> logged;
  std::map<std::string, Clock::Time> next_delivery;
};

UnusedStateFiles& unused_state_files() {
  static UnusedStateFiles files;
  return files;
}

void log_unused_file(log::Rank rank, const std::filesystem::path& path, std::string_view reason) {
  if (!unused_state_files().logged.insert(fmt::format("{} {}", path.string(), reason)).second)
    return;
  log::write(rank, fmt::format("--state records no exit for {}: {}", path.string(), reason));
}

bool is_older_than(const std::filesystem::path& path, Milliseconds age) {
  struct stat status {};
  return lstat(path.c_str(), &status) == 0 &&
         unix_time_now() - std::chrono::seconds(status.st_mtime) > age;
}

// Throws if the file is incomplete, as it is just after its creation.
std::optional<Predecessor> read_predecessor(const Launch& launch, const Descriptor& file,
                                            const std::filesystem::path& path, bool unlocked) {
  const auto unusable = [&](log::Rank rank, std::string_view reason) {
    if (unlocked) log_unused_file(rank, path, reason);
    return std::nullopt;
  };
  const std::string text = read_to_end(file.number()).value_or("");
  const std::size_t first_end = text.find('\n');
  const auto start = nlohmann::json::parse(text.substr(0, first_end));
  if (start.at("login") != state_file_login(launch)) {
    return unusable(log::Rank::info, "it belongs to another role or database");
  }

  const Milliseconds age = unix_time_now() - Milliseconds(start.at("started").get<std::int64_t>());
  const std::string tag = path.filename().string().replace(3, 1, ":");
  if (start.at("tag") != tag) return unusable(log::Rank::warn, "the file was renamed");
  const Incarnation incarnation{tag, start.at("host"), start.at("pid"),
                                BootClock::now() - std::max(age, Milliseconds(0))};
  // Files of 1.2.0 and earlier name no server.
  const bool has_same_address = start.value("server", "") == state_file_server(launch);

  // An observed exit is true in any copy of the file, and on any host.
  const auto end = nlohmann::json::parse(text.substr(first_end + 1), nullptr, false);
  if (end.is_object() && end.contains("wait_status")) {
    return Predecessor{incarnation, end.at("wait_status"), path, has_same_address};
  }
  if (!unlocked) return std::nullopt;
  const std::string gap = gap_in_proof(start.at("place"), file, tag);
  if (!gap.empty()) return unusable(log::Rank::warn, "its worker's death is not proven: " + gap);
  // Only SIGKILL ends both processes of a wrapper without that line, and the worker gets it too.
  return Predecessor{incarnation, SIGKILL, path, has_same_address};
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
    if (const std::string why = obstacle.empty() ? doubt_about_proof() : obstacle; !why.empty()) {
      log::warn("--state keeps only observed exits, and cannot prove other deaths: {}", why);
    }
    const nlohmann::json start = {{"tag", self.tag},
                                  {"host", self.host},
                                  {"pid", self.pid},
                                  {"started", unix_time_now().count()},
                                  {"login", state_file_login(launch)},
                                  {"server", state_file_server(launch)},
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
    const auto& later = unused_state_files().next_delivery;
    if (later.contains(path) && BootClock::now() < later.at(path)) continue;
    const Descriptor file(open(path.c_str(), O_RDWR | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC));
    if (!file.open() && errno == ENOENT) continue;
    struct stat status {};
    // In a directory such as /tmp, another user could forge the exit of a live worker.
    if (!file.open() || fstat(file.number(), &status) != 0 || !S_ISREG(status.st_mode) ||
        status.st_uid != geteuid() || (status.st_mode & S_IWOTH) != 0) {
      log_unused_file(log::Rank::info, path, "it is not a private file of this user");
      continue;
    }
    if (status.st_size == 0) continue;
    // Shared, so that successors do not mistake each other for the file's wrapper.
    const bool unlocked = flock(file.number(), LOCK_SH | LOCK_NB) == 0;
    try {
      if (auto predecessor = read_predecessor(launch, file, path, unlocked)) {
        ended.push_back(std::move(*predecessor));
        continue;
      }
    } catch (const nlohmann::json::exception&) {
      // Damaged, or still being written: it is evidence of nothing.
      if (unlocked) log_unused_file(log::Rank::warn, path, "the file is damaged");
    }
    if (unlocked && is_older_than(path, state_file_retention)) unlink(path.c_str());
  }
  if (error) log_unused_file(log::Rank::warn, launch.state_directory, error.message());
  return ended;
}

void leave_for_another_server(const Predecessor& predecessor) {
  const std::filesystem::path& path = predecessor.file;
  const Milliseconds retention =
      predecessor.has_same_address ? Milliseconds(unknown_exit_retention) : state_file_retention;
  if (is_older_than(path, retention)) {
    unlink(path.c_str());
    unused_state_files().next_delivery.erase(path);
    return;
  }
  log_unused_file(log::Rank::info, path, "this server has no record and no job of that worker");
  unused_state_files().next_delivery[path] = BootClock::now() + unknown_exit_pause;
}

}  // namespace ql3::cli::wrapper
