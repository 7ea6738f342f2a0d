// The connection to one cluster, and the caches that all of its probes share.
#pragma once

#include <map>
#include <memory>
#include <mutex>
#include <string>

#include "client/evidence/kubernetes/api.hpp"
#include "client/evidence/kubernetes/node_cache.hpp"
#include "client/evidence/kubernetes/pod_cache.hpp"
#include "client/worker/subscribers.hpp"

namespace ql3::kube {

// Thread rule: any thread.
class Cluster {
 public:
  // Each namespace takes a thread and a connection.
  static constexpr std::size_t namespaces_max = 256;

  Cluster(Access access, PodCache::Warn warn);

  // Starts watching the namespace on first use. Null if too many are in use.
  std::shared_ptr<PodCache> pods(const std::string& name_space);
  // Stops watching the namespaces that pods() has not been called for in some minutes.
  void close_unused();

  Api& api() { return api_; }
  NodeCache& nodes() { return nodes_; }
  Subscribers& subscribers() { return subscribers_; }

 private:
  struct Watched {
    std::shared_ptr<PodCache> cache;
    Clock::Time used;
  };

  Api api_;
  const PodCache::Warn warn_;
  Subscribers subscribers_;
  NodeCache nodes_{api_, subscribers_};
  std::mutex mutex_;
  std::map<std::string, Watched> namespaces_;
};

}  // namespace ql3::kube
