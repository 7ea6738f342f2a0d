// A PostgreSQL server with the extension, run as a child of "ql3 watch". It listens only on a
// socket in its data directory, and never learns how to reach the queue's database.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "cli/routing/state_directory.hpp"
#include "client/clock.hpp"

namespace ql3::cli::watch {

class PrivateServer {
 public:
  // Locks the state directory.
  explicit PrivateServer(std::filesystem::path state);
  ~PrivateServer();

  // Creates or upgrades the data directory, starts the server and grants the kinds. Call it from
  // the main thread: the server stops when the calling thread ends.
  void open(const std::vector<std::string>& kinds);

  const PrivateAddress& address() const { return address_; }

  // Call regularly. Prunes history and the server's log. Returns the cause if the server has died.
  std::optional<std::string> maintain() noexcept;

  // Makes the next open() set the data directory aside.
  static void mark_damaged(const std::filesystem::path& state, const std::string& cause);

 private:
  void create_cluster();
  void set_aside(const std::string& reason);
  void start(const std::vector<std::string>& kinds);
  void stop() noexcept;
  bool has_exited() noexcept;
  std::string last_error() const;

  const std::filesystem::path state_;
  const Descriptor lock_;
  const Descriptor log_;
  const PrivateAddress address_;
  std::filesystem::path programs_;
  pid_t postmaster_ = -1;
  Clock::Time next_prune_;
};

}  // namespace ql3::cli::watch
