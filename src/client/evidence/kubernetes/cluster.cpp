#include "client/evidence/kubernetes/cluster.hpp"

#include <chrono>
#include <utility>

namespace ql3::kube {

Cluster::Cluster(Access access, PodCache::Warn warn)
    : api_(std::move(access)), warn_(std::move(warn)) {
  if (!warn_) return;
  for (const std::string& warning : node_permission_warnings(api_)) warn_(warning);
}

std::shared_ptr<PodCache> Cluster::pods(const std::string& name_space) {
  const std::lock_guard lock(mutex_);
  if (namespaces_.size() >= namespaces_max && !namespaces_.contains(name_space)) return nullptr;
  Watched& watched = namespaces_[name_space];
  watched.used = BootClock::now();
  if (!watched.cache) {
    watched.cache = std::make_shared<PodCache>(api_, name_space, subscribers_,
                                               [this](const std::string& warning) {
                                                 if (warn_) warn_(warning);
                                               });
  }
  return watched.cache;
}

void Cluster::close_unused() {
  const std::lock_guard lock(mutex_);
  const Clock::Time oldest = BootClock::now() - std::chrono::minutes(10);
  std::erase_if(namespaces_, [&](const auto& entry) { return entry.second.used < oldest; });
}

}  // namespace ql3::kube
