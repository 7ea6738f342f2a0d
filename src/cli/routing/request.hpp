// How an operator's command asks a running "ql3 watch" to synchronize with the queue's database.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/connection.hpp"

namespace ql3::cli::watch {

inline constexpr Clock::Length watcher_response_limit = std::chrono::seconds(12);

// What the queue's database did with a requeue.
struct RequeueConfirmation {
  std::string result = "in_doubt";  // or requeued, discarded or failed
  std::string reason = "the queue's database has not confirmed the requeue";
};

// One synchronization by the watcher, which starts after this request and mirrors the jobs `ids`
// even if they are healthy. It does nothing for a kind that is not mirrored.
class WatcherRequest {
 public:
  WatcherRequest(Connection& control, Parameter kind, const std::vector<std::string>& ids = {});

  bool concerns_a_mirror() const { return keys_.has_value(); }

  // False if the watcher did not respond in time.
  bool wait(Clock::Length limit = watcher_response_limit);

  // Waits for the results of those of its jobs that ql3_requeue has accepted since the request.
  std::map<std::string, RequeueConfirmation> confirm_requeues(const std::vector<std::string>& ids);

 private:
  Connection& control_;
  Parameter kind_;
  Parameter keys_;
};

}  // namespace ql3::cli::watch
