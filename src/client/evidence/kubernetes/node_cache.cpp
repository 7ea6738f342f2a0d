#include "client/evidence/kubernetes/node_cache.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "client/base/text.hpp"
#include "client/evidence/kubernetes/objects.hpp"

namespace ql3::kube {

namespace {

constexpr char nodes_path[] = "/api/v1/nodes";
constexpr char leases_path[] = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases";
constexpr std::chrono::seconds node_request_timeout{5};
constexpr std::chrono::seconds node_refresh{3};
constexpr std::chrono::seconds node_age_max{30};

std::string object_path(const char* collection, const std::string& name) {
  return fmt::format("{}/{}", collection, url_escaped(name));
}

// For all nodes together, the result has the least favorable value of each field.
Node read_node(Api& api, const std::string& name, const std::stop_token& stop) {
  Node result;
  result.read = BootClock::now();
  std::set<std::string> ready;
  const auto add_node = [&](const nlohmann::json& object) {
    const Node node = parse_node(object);
    if (name.empty() && node.state == Node::State::out_of_service) return;
    if (node.state == Node::State::ready) ready.insert(text_at(object, {"metadata", "name"}));
    if (result.state != Node::State::not_ready) result.state = node.state;
    result.ready_since = std::max(result.ready_since, node.ready_since);
  };
  const auto add_lease = [&](const nlohmann::json& object) {
    if (!ready.contains(text_at(object, {"metadata", "name"}))) return;
    const UnixTime renewed = time_at(object, {"spec", "renewTime"}).value_or(UnixTime());
    result.renewed = std::min(result.renewed.value_or(renewed), renewed);
  };
  const auto read = [&](const char* path, const std::string& kind, const Api::Visitor& visit) {
    return name.empty()
               ? api.list(path, {}, (kind + "List").c_str(), visit, node_request_timeout, stop)
               : api.get(object_path(path, name), kind.c_str(), visit, node_request_timeout, stop);
  };

  const Api::Reply node = read(nodes_path, "Node", add_node);
  if (!node.error.empty()) result.state = Node::State::unavailable;
  if (node.forbidden()) result.state = Node::State::forbidden;
  if (node.not_found() && !name.empty()) result.state = Node::State::deleted;
  if (result.state != Node::State::ready) return result;

  const Api::Reply lease = read(leases_path, "Lease", add_lease);
  result.lease_forbidden = lease.forbidden();
  if (!lease.error.empty() && !lease.forbidden() && !lease.not_found()) {
    result.state = Node::State::unavailable;
  }
  return result;
}

}  // namespace

std::vector<std::string> node_permission_warnings(Api& api) {
  // The server checks permissions before existence, so any name will do.
  const auto check = [&](const char* path, const char* kind) {
    return api.get(object_path(path, "ql3-permission-check"), kind, [](const nlohmann::json&) {},
                   std::chrono::seconds(2), {});
  };
  const Api::Reply node = check(nodes_path, "Node");
  if (node.forbidden()) {
    return {
        "no permission to get nodes: the jobs of a pod that vanishes without a final status "
        "stay unknown (docs/5-extend/kubernetes.md#permissions)"};
  }
  if (node.not_found() && check(leases_path, "Lease").forbidden()) {
    return {
        "no permission to get leases in namespace kube-node-lease: the jobs of a pod that "
        "vanishes without a final status wait for 60 s (docs/5-extend/kubernetes.md#permissions)"};
  }
  return {};
}

NodeCache::NodeCache(Api& api, const Subscribers& subscribers)
    : api_(api),
      subscribers_(subscribers),
      thread_(background_thread([this](const std::stop_token& stop) { run(stop); })) {}

std::map<std::string, Node> NodeCache::nodes() {
  const std::lock_guard lock(mutex_);
  const Clock::Time oldest = BootClock::now() - node_age_max;
  std::erase_if(nodes_, [&](const auto& entry) { return entry.second.read < oldest; });
  return nodes_;
}

void NodeCache::request(const std::string& name, Clock::Time since) {
  const std::lock_guard lock(mutex_);
  if (const auto known = nodes_.find(name); known != nodes_.end()) {
    const Node& node = known->second;
    // Only a vanished pod is waiting for news, and these two states rarely change.
    const bool urgent = since > Clock::Time() && node.state != Node::State::forbidden &&
                        node.state != Node::State::deleted;
    const Clock::Time now = BootClock::now();
    const bool recent = now - node.read < (urgent ? node_refresh : node_age_max / 2);
    if (recent && (node.read >= since || since > now)) return;
  }
  if (requested_.insert(name).second) changed_.notify_all();
}

void NodeCache::await_requests(Clock::Time deadline, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, stop, deadline - BootClock::now(), [&] { return requested_.empty(); });
}

void NodeCache::run(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  while (changed_.wait(lock, stop, [&] { return !requested_.empty(); })) {
    for (const std::string& name : std::set(requested_)) {
      lock.unlock();
      const Node node = read_node(api_, name, stop);
      if (stop.stop_requested()) return;
      lock.lock();
      nodes_[name] = node;
      requested_.erase(name);
    }
    changed_.notify_all();
    lock.unlock();
    subscribers_.wake();
    lock.lock();
  }
}

}  // namespace ql3::kube
