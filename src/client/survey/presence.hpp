// A supervisor's heartbeat, and what it learns from it about the other supervisors.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "client/base/heartbeat.hpp"
#include "client/connection.hpp"
#include "client/events.hpp"

namespace ql3 {

// The session of a paused supervisor is found by the name that this sets.
ConnectionOptions heartbeat_connection(ConnectionOptions options, const std::string& owner);

// It has a thread and a connection of its own, so that a slow probe does not look like a dead
// supervisor.
class Presence {
 public:
  struct Duty {
    std::string kind;
    std::string probe;
    std::string place;  // empty if the probe does not depend on one
  };

  using Places = std::map<std::string, std::set<std::string>>;  // by kind

  // Records a heartbeat where supervisors of other control databases see it, and returns the places
  // that may have a supervisor. It omits a kind that is detached or has no place. Throws
  // StoreError.
  using Exchange = std::function<Places(const std::string& owner, std::span<const Duty>)>;

  Presence(ConnectionOptions connection, std::string owner, Tell listener, Exchange exchange = {});
  // Records a clean stop, if the database is reachable.
  ~Presence();

  // May throw StoreError, and may then be called again. A run that ends by itself is not
  // `continuous`, records itself as stopped, and only when a probe depends on presence.
  void start(std::vector<Duty> duties, bool continuous);

  // True unless the place is known to have no supervisor. Thread rule: any thread.
  bool may_run(const std::string& kind, const std::string& place);

 private:
  void send(bool stopped);
  Heartbeat::Went beat(bool stopped) noexcept;

  const std::string owner_;
  const Tell listener_;
  const Exchange exchange_;
  std::mutex connection_mutex_;
  Connection connection_;
  bool continuous_ = true;
  std::vector<Duty> duties_;
  bool warned_ = false;

  std::mutex mutex_;
  std::map<std::string, Clock::Time> known_since_;  // by place
  Places places_;
  // The first and the latest of an unbroken series of heartbeats.
  std::optional<Clock::Time> steady_since_;
  Clock::Time last_beat_;
  // When each kind last had nowhere to exchange heartbeats.
  std::map<std::string, Clock::Time> detached_at_;

  std::optional<Heartbeat> thread_;
};

}  // namespace ql3
