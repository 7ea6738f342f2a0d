// Infers which process of a pool owned a database session that has ended.
//
// No address identifies a session behind NAT or on a Unix socket. Instead, every socket of the tree
// that was opened at about the session's start is a candidate. When the session ends, the true
// owner is among those whose candidate has closed. The session is lost only once all of them have
// ended, so a pool that recycles idle connections or idle children causes no false alarm.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <span>
#include <vector>

#include "cli/run/children.hpp"
#include "client/duration.hpp"

namespace ql3::cli::wrapper {

// A session that the worker has opened directly.
struct OwnSession {
  pid_t backend = 0;
  Milliseconds age{};
  bool is_idle = false;
  bool is_tcp = false;  // it comes the same way as the wrapper's, which uses TCP
};

struct LostSession {
  pid_t backend = 0;
  Clock::Time seen_at;
};

class SessionOwners {
 public:
  // Call this after each scan of the tree.
  void scan(const Children& children);

  // Whether the server's list of sessions may now tell something.
  bool wants_sessions() const;
  // Whether that has become true since the last list.
  bool has_news() const { return has_news_; }

  // Takes a list that the server sent between these times. Returns false if it was of no use.
  // REQUIRES: a scan has followed the list, so that each closed socket is known.
  bool update(std::span<const OwnSession> sessions, Clock::Time asked, Clock::Time answered);
  std::size_t tracked() const { return open_.size(); }
  // An outage closes sessions while their owners keep the sockets.
  void forget_sessions() { open_.clear(); }

  const std::vector<LostSession>& lost() const { return lost_; }
  void forget_lost() { lost_.clear(); }

 private:
  // A process and an inode.
  using SocketKey = std::pair<ProcessKey, std::uint64_t>;

  struct Socket {
    Clock::Time opened_after;
    Clock::Time opened_before;
    bool is_local = false;
    bool is_due = false;      // its session may be old enough to be tracked
    bool is_offered = false;  // a list of sessions has been compared with it
  };

  struct Candidate {
    SocketKey socket;
    bool is_pooled = false;
    std::optional<Clock::Time> closed_at;
  };

  struct Ended {
    pid_t backend = 0;
    std::set<ProcessKey> suspects;
  };

  void read_sockets(const Children& children);
  void track(const OwnSession& session, Clock::Time asked, Clock::Time answered);
  void end(pid_t backend, const std::vector<Candidate>& candidates);

  std::map<SocketKey, Socket> sockets_;
  std::set<ProcessKey> pooled_;
  bool is_blind_ = false;                         // some process hides its sockets
  std::map<pid_t, std::vector<Candidate>> open_;  // by backend
  std::vector<Ended> ended_;
  std::vector<LostSession> lost_;
  Clock::Time scanned_at_ = {};
  bool has_news_ = false;
};

}  // namespace ql3::cli::wrapper
