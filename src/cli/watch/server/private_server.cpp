#include "cli/watch/server/private_server.hpp"

#include <cerrno>
#include <csignal>
#include <ctime>
#include <fstream>
#include <stdexcept>
#include <system_error>
#include <thread>
#include <utility>

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "cli/base/log.hpp"
#include "cli/queue_db/remote.hpp"
#include "cli/watch/server/server_programs.hpp"
#include "client/claim_token.hpp"
#include "client/database/failure_words.hpp"

namespace ql3::cli::watch {

namespace {

constexpr auto private_server_poll = std::chrono::milliseconds(25);
constexpr auto private_start_limit = std::chrono::minutes(2);
constexpr auto private_stop_limit = std::chrono::seconds(10);
constexpr off_t private_log_max = 1 << 20;

constexpr const char* private_server_settings[] = {"listen_addresses=",
                                                   "port=5432",
                                                   "unix_socket_directories=.",
                                                   "shared_buffers=8MB",
                                                   "max_connections=30",
                                                   "max_wal_size=32MB",
                                                   "wal_level=minimal",
                                                   "max_wal_senders=0",
                                                   "max_logical_replication_workers=0",
                                                   "max_parallel_workers_per_gather=0",
                                                   "jit=off",
                                                   "dynamic_shared_memory_type=mmap",
                                                   "log_checkpoints=off",
                                                   "log_min_messages=fatal"};

constexpr const char* private_server_setup = R"(
SET client_min_messages = warning;
CREATE EXTENSION IF NOT EXISTS ql3;
ALTER EXTENSION ql3 UPDATE;
DO $$ BEGIN
  IF to_regrole('ql3_watch') IS NULL THEN
    CREATE ROLE ql3_watch LOGIN;
    GRANT CREATE ON DATABASE postgres TO ql3_watch;
  END IF;
END $$)";

constexpr const char* private_server_cache =
#include "cli/watch/server/sql/cache.sql.inc"
    ;

// {0} is the array of kinds.
constexpr const char* private_server_grants = R"(
SELECT ql3.ql3_halt_dispatch('this is the private server of "ql3 watch": its directory may be '
                             'lost, and an action could then run twice')
 WHERE NOT EXISTS (SELECT FROM ql3.dispatch_halted);
SELECT ql3.ql3_grant('ql3_watch', profile, {0})
  FROM unnest(ARRAY['runtime', 'observer', 'operator']) AS profile)";

void require_state_call(bool succeeded, const std::filesystem::path& path) {
  if (succeeded) return;
  const std::string reason = std::generic_category().message(errno);
  throw std::invalid_argument(fmt::format(
      "cannot use {}: {}; choose another directory with --state", path.string(), reason));
}

Descriptor open_state_file(const std::filesystem::path& path, int flags) {
  Descriptor file(open(path.c_str(), flags | O_CREAT | O_CLOEXEC | O_NOFOLLOW, 0600));
  require_state_call(file.open(), path);
  return file;
}

// Every server process inherits the lock. Holding it proves that none of an earlier run is left.
Descriptor lock_state_directory(const std::filesystem::path& state) {
  std::error_code failure;
  std::filesystem::create_directories(state.parent_path(), failure);
  errno = failure.value();
  require_state_call(!failure && (mkdir(state.c_str(), 0700) == 0 || errno == EEXIST), state);
  struct stat status {};
  require_state_call(lstat(state.c_str(), &status) == 0, state);
  if (!S_ISDIR(status.st_mode) || status.st_uid != geteuid()) {
    throw std::invalid_argument(state.string() + " is not a directory of the current user");
  }
  const bool is_root = geteuid() == 0;
  require_state_call(!is_root || chown(state.c_str(), 0, server_account().group) == 0, state);
  require_state_call(chmod(state.c_str(), is_root ? 0710 : 0700) == 0, state);

  Descriptor lock = open_state_file(state / "lock", O_RDWR);
  const Clock::Time deadline = BootClock::now() + private_stop_limit;
  while (flock(lock.number(), LOCK_EX | LOCK_NB) != 0) {
    require_state_call(errno == EWOULDBLOCK, state);
    if (BootClock::now() > deadline) {
      throw std::invalid_argument("another \"ql3 watch\" is using " + state.string());
    }
    std::this_thread::sleep_for(private_server_poll);
  }
  return lock;
}

ConnectionOptions private_superuser(const PrivateAddress& address) {
  ConnectionOptions options;
  options.dsn = address.dsn("postgres");
  return options;
}

}  // namespace

PrivateServer::PrivateServer(std::filesystem::path state)
    : state_(std::move(state)),
      lock_(lock_state_directory(state_)),
      log_(open_state_file(state_ / "server.log", O_WRONLY | O_APPEND | O_TRUNC)),
      address_(state_),
      next_prune_(BootClock::now() + std::chrono::minutes(1)) {}

PrivateServer::~PrivateServer() { stop(); }

void PrivateServer::open(const std::vector<std::string>& kinds) {
  std::string major;
  std::ifstream(state_ / "data/PG_VERSION") >> major;
  programs_ = find_server_programs(major);
  std::string failure;
  const bool has_data = std::filesystem::exists(state_ / "data");
  if (has_data) std::getline(std::ifstream(state_ / "damaged"), failure);
  if (has_data && failure.empty()) {
    try {
      start(kinds);
      return;
    } catch (const StoreError& error) {
      if (error.retryable()) throw;
      failure = failure_reason(error);
    }
    stop();
  }
  // If this fails too, the old directory is not the cause, and stays where it is.
  create_cluster();
  if (!failure.empty()) set_aside(failure);
  std::filesystem::remove(state_ / "damaged");
  std::filesystem::rename(state_ / "new", state_ / "data");
  start(kinds);
}

void PrivateServer::create_cluster() {
  const std::filesystem::path fresh = state_ / "new";
  const ServerAccount account = server_account();
  std::filesystem::remove_all(fresh);  // left by an interrupted initdb
  require_state_call(
      mkdir(fresh.c_str(), 0700) == 0 && chown(fresh.c_str(), account.user, account.group) == 0,
      fresh);
  const pid_t child = start_server_program(
      {programs_ / "initdb", "--no-sync", "--no-locale", "--encoding=UTF8", "--wal-segsize=1",
       "--username=postgres", "--auth=trust", "--pgdata", fresh},
      lock_.number(), log_.number(), passwd_substitute(programs_, state_));
  int status = 0;
  if (waitpid(child, &status, 0) < 0 || status != 0) {
    throw std::runtime_error("could not create the private server: " + last_error());
  }
}

void PrivateServer::set_aside(const std::string& reason) {
  const auto aside = state_ / fmt::format("set-aside-{}-{}", std::time(nullptr), random_hex(4));
  std::filesystem::rename(state_ / "data", aside);
  log::warn(
      "the data directory cannot be opened ({}); it was set aside as {}. Pauses, parks and "
      "the logs in the queue's database are not affected",
      reason, aside.string());
}

void PrivateServer::start(const std::vector<std::string>& kinds) {
  // The process ID in a stale lock file may have been reused.
  for (const char* file : {"data/postmaster.pid", "data/.s.PGSQL.5432.lock"}) {
    unlink((state_ / file).c_str());
  }
  std::vector<std::string> command = {programs_ / "postgres", "-D", state_ / "data"};
  for (const char* setting : private_server_settings)
    command.push_back(std::string("--") + setting);
  postmaster_ = start_server_program(command, lock_.number(), log_.number());

  const Clock::Time deadline = BootClock::now() + private_start_limit;
  while (!address_.is_listening()) {
    if (has_exited()) {
      throw StoreError("55000", {"the private server did not start: " + last_error(), "", ""});
    }
    if (BootClock::now() > deadline) {
      throw StoreError(StoreCode::unreachable, "the private server did not start in time");
    }
    std::this_thread::sleep_for(private_server_poll);
  }
  try {
    Connection(private_superuser(address_)).run(private_server_setup, private_start_limit);
  } catch (const StoreError& error) {
    // The server is listening, so a rejected connection means that its catalogs are damaged.
    const bool is_slow = error.word() == failure_word::timeout;
    if (error.code() != StoreCode::unreachable || is_slow) throw;
    throw StoreError("55000", {"the private server rejects connections: " + last_error(), "", ""});
  }
  Connection(private_superuser(address_))
      .run("SET client_min_messages = warning;" +
               fmt::format(private_server_grants, array_literal(kinds)) + ";" +
               private_server_cache,
           private_start_limit);
}

bool PrivateServer::has_exited() noexcept {
  if (postmaster_ > 0 && waitpid(postmaster_, nullptr, WNOHANG) != 0) postmaster_ = -1;
  return postmaster_ < 0;
}

void PrivateServer::stop() noexcept {
  for (const int signal : {SIGINT, SIGQUIT, SIGKILL}) {
    if (has_exited()) return;
    kill(postmaster_, signal);
    const Clock::Time deadline = BootClock::now() + private_stop_limit;
    while (!has_exited() && BootClock::now() < deadline) {
      std::this_thread::sleep_for(private_server_poll);
    }
  }
}

std::string PrivateServer::last_error() const {
  std::ifstream file(state_ / "server.log");
  std::string found = "see server.log";
  for (std::string line; std::getline(file, line);) {
    if (line.ends_with("is starting up")) continue;
    for (const char* mark : {"FATAL:", "PANIC:", "error:", "postgres:", "initdb: could"}) {
      if (const std::size_t at = line.find(mark); at != std::string::npos) found = line.substr(at);
    }
  }
  // On a full disk, the server cannot log why it has failed.
  std::error_code ignored;
  const bool is_full = std::filesystem::space(state_, ignored).available < private_log_max;
  return fmt::format("{} (in {}{})", found, state_.string(), is_full ? ", whose disk is full" : "");
}

void PrivateServer::mark_damaged(const std::filesystem::path& state, const std::string& cause) {
  std::ofstream(state / "damaged") << cause;
}

std::optional<std::string> PrivateServer::maintain() noexcept {
  if (has_exited()) return "the private server has exited: " + last_error();
  try {
    if (lseek(log_.number(), 0, SEEK_END) > private_log_max) {
      std::filesystem::resize_file(state_ / "server.log", 0);
    }
    if (BootClock::now() < next_prune_) return std::nullopt;
    // Each pruning adds a permanent audit event.
    next_prune_ = BootClock::now() + std::chrono::hours(24);
    const Result pruned = Connection(private_superuser(address_))
                              .query("SELECT ql3.ql3_prune('30 days')", {}, private_stop_limit);
    if (pruned.integer(0, 0) > 0) next_prune_ = BootClock::now();
  } catch (const std::exception& error) {
    log::warn("could not prune the private server: {}", failure_reason(error));
  }
  return std::nullopt;
}

}  // namespace ql3::cli::watch
