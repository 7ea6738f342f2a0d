#include "cli/run/session_owners.hpp"

#include <algorithm>
#include <chrono>

namespace ql3::cli::wrapper {

namespace {

// Younger sessions are ignored, because many workers connect for each statement. This is also the
// time for which a backend may outlive its client's socket.
constexpr auto settling_time = std::chrono::seconds(1);
// A handshake that is retried, or a proxy, can start a session well after its socket was opened.
constexpr auto connecting_time_max = std::chrono::seconds(20);
constexpr std::size_t ended_sessions_max = 4096;

}  // namespace

void SessionOwners::scan(const Children& children) {
  const Clock::Time now = BootClock::now();
  read_sockets(children);
  for (auto& [backend, candidates] : open_) {
    for (Candidate& each : candidates) {
      each.is_pooled = each.is_pooled || pooled_.contains(each.socket.first);
      if (each.closed_at || sockets_.contains(each.socket)) continue;
      each.closed_at = now;
      has_news_ = true;
    }
  }
  // A socket is news when it may first be old enough, and again when it certainly is.
  for (auto& [key, socket] : sockets_) {
    const bool has_settled = socket.opened_before + settling_time <= now;
    const bool may_have_settled = socket.opened_after + settling_time <= now;
    if (socket.is_offered || !may_have_settled) continue;
    has_news_ = has_news_ || !socket.is_due || has_settled;
    socket.is_due = true;
  }
  std::erase_if(ended_, [&](const Ended& session) {
    const auto is_alive = [&](const ProcessKey& each) { return children.living().contains(each); };
    if (std::ranges::any_of(session.suspects, is_alive)) return false;
    if (lost_.size() < ended_sessions_max) lost_.push_back({session.backend, now});
    return true;
  });
  scanned_at_ = now;
}

void SessionOwners::read_sockets(const Children& children) {
  std::map<SocketKey, Socket> found;
  pooled_.clear();
  is_blind_ = false;
  for (const auto& [process, child] : children.living()) {
    if (child.is_pooled) pooled_.insert(process);
    const auto open = open_sockets(std::to_string(process.first));
    is_blind_ = is_blind_ || !open;
    for (const OpenSocket& socket : open.value_or(std::vector<OpenSocket>())) {
      const SocketKey key{process, socket.inode};
      const auto known = sockets_.find(key);
      found[key] = known != sockets_.end() ? known->second
                                           : Socket{std::max(scanned_at_, child.born_after),
                                                    BootClock::now(), socket.is_local};
    }
  }
  sockets_ = std::move(found);
}

bool SessionOwners::wants_sessions() const {
  const auto is_new = [](const auto& each) {
    return each.second.is_due && !each.second.is_offered;
  };
  const auto has_closed = [](const auto& session) {
    return std::ranges::any_of(session.second,
                               [](const Candidate& each) { return each.closed_at.has_value(); });
  };
  return std::ranges::any_of(sockets_, is_new) || std::ranges::any_of(open_, has_closed);
}

bool SessionOwners::update(std::span<const OwnSession> sessions, Clock::Time asked,
                           Clock::Time answered) {
  has_news_ = false;
  const std::size_t gone = std::erase_if(open_, [&](const auto& each) {
    if (std::ranges::find(sessions, each.first, &OwnSession::backend) != sessions.end())
      return false;
    end(each.first, each.second);
    return true;
  });
  const std::size_t known = open_.size();
  const bool has_young = std::ranges::any_of(
      sessions, [](const OwnSession& each) { return each.age < settling_time; });
  for (const OwnSession& session : sessions) {
    const auto found = open_.find(session.backend);
    if (found == open_.end()) {
      track(session, asked, answered);
    } else if (session.is_idle) {
      // The session has outlived these sockets. They must not count when a timeout ends it later.
      std::erase_if(found->second, [&](const Candidate& each) {
        return each.closed_at && *each.closed_at + settling_time < asked;
      });
    }
  }
  for (auto& [key, socket] : sockets_) {
    const Clock::Length patience = has_young ? 3 * settling_time : settling_time;
    socket.is_offered = socket.is_offered || socket.opened_before + patience <= asked;
  }
  return gone > 0 || open_.size() > known || has_young;
}

void SessionOwners::track(const OwnSession& session, Clock::Time asked, Clock::Time answered) {
  if (is_blind_ || session.age < settling_time) return;
  std::vector<Candidate> candidates;
  for (const auto& [key, socket] : sockets_) {
    // The parent of a Node.js cluster closes its channel to a child that has died.
    if (socket.is_local && session.is_tcp) continue;
    if (socket.opened_after <= answered - session.age + settling_time &&
        socket.opened_before + connecting_time_max >= asked - session.age) {
      candidates.push_back({key, pooled_.contains(key.first), std::nullopt});
    }
  }
  open_[session.backend] = std::move(candidates);
}

void SessionOwners::end(pid_t backend, const std::vector<Candidate>& candidates) {
  Ended session{backend, {}};
  for (const Candidate& each : candidates) {
    if (!each.closed_at) continue;
    // A shell script takes its job with psql, and runs it after psql has ended.
    if (!each.is_pooled) return;
    session.suspects.insert(each.socket.first);
  }
  if (session.suspects.empty()) return;
  if (ended_.size() >= ended_sessions_max) ended_.erase(ended_.begin());
  ended_.push_back(std::move(session));
}

}  // namespace ql3::cli::wrapper
