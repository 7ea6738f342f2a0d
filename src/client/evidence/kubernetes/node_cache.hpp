// Reads, in the background, the few nodes that a verdict depends on.
#pragma once

#include <condition_variable>
#include <map>
#include <mutex>
#include <set>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/evidence/kubernetes/api.hpp"
#include "client/worker/subscribers.hpp"

namespace ql3::kube {

// Describes the permissions on nodes and their leases that are missing, and the consequences.
std::vector<std::string> node_permission_warnings(Api& api);

// The empty name stands for all nodes together. Thread rule: any thread.
class NodeCache {
 public:
  NodeCache(Api& api, const Subscribers& subscribers);

  // The nodes that were read recently.
  std::map<std::string, Node> nodes();

  // Has the node read unless it was read after `since` and is still recent. Returns at once.
  void request(const std::string& name, Clock::Time since);
  void await_requests(Clock::Time deadline, const std::stop_token& stop);

 private:
  void run(const std::stop_token& stop);

  Api& api_;
  const Subscribers& subscribers_;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::map<std::string, Node> nodes_;
  std::set<std::string> requested_;
  std::jthread thread_;
};

}  // namespace ql3::kube
