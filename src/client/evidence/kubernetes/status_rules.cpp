#include "client/evidence/kubernetes/status_rules.hpp"

#include <algorithm>
#include <chrono>
#include <map>

#include <fmt/format.h>

namespace ql3::kube {

namespace {

using Is = Finding::Is;

// By default, Kubernetes keeps calling a silent node Ready for up to 50 s, and checks every 5 s.
constexpr std::chrono::seconds node_monitor_delay{60};

Finding container_exit(const Container& container) {
  const std::string& reason = container.exit_reason;
  return {Is::ended,
          fmt::format("has ended: container {} exited{}", container.name,
                      reason.empty() ? "" : fmt::format(" ({})", reason)),
          true, reason == "OOMKilled"};
}

Finding judge_running_container(const Container& container, const JobTiming& job) {
  const UnixTime since = *container.running_since;
  const auto& exit = container.exited_at;
  if (!container.has_exited) return {job.began_later(since) ? Is::unrelated : Is::alive, "runs"};
  const bool exit_too_early = exit && job.exited_earlier(*exit);
  const bool too_young = (exit && job.exited_later(*exit)) || job.began_later(since);
  if (too_young && !exit_too_early) return container_exit(container);
  const auto moment = job.named_at ? job.named_at : job.started_at;
  if (!too_young && (!moment || exit.value_or(since) + stamp_precision <= *moment)) {
    return {Is::alive, "runs"};
  }
  return {Is::unclear,
          "restarted too close to the start of the job to tell which run took it: "
          "let the connection carry the tag of ql3 run"};
}

Finding judge_container(const Container& container, const JobTiming& job) {
  if (container.running_since) return judge_running_container(container, job);
  const auto& exit = container.exited_at;
  const bool later = exit && job.exited_later(*exit);
  const bool earlier = exit && job.exited_earlier(*exit);
  if (container.finished) {
    if (earlier || (container.init && !later)) return {Is::unrelated, {}};
    return container_exit(container);
  }
  if (later && !earlier) return container_exit(container);
  // The status can lag: the container may have started since, and taken the job.
  return {Is::unclear, "has a status that may be older than the job: waiting for the kubelet"};
}

}  // namespace

// Runtimes stamp a start after the process was launched, so it gets extra room.
bool JobTiming::began_later(UnixTime stamp) const {
  if (named_at && stamp > *named_at + std::max(ahead_max, assumed_skew)) return true;
  return started_at && stamp > *started_at + ahead_max + stamp_precision;
}

bool JobTiming::exited_later(UnixTime stamp) const {
  if (named_at) return stamp > *named_at;
  return started_at && stamp > *started_at + ahead_max;
}

bool JobTiming::exited_earlier(UnixTime stamp) const {
  const UnixTime latest = stamp + stamp_precision;
  return (named_at && latest <= *named_at) || (started_at && latest + exit_slack <= *started_at);
}

UnixTime pod_began(const Pod& pod) {
  UnixTime began = std::min(pod.created, pod.accepted.value_or(pod.created));
  for (const Container& container : pod.containers) {
    began = std::min(began, container.running_since.value_or(began));
  }
  return began;
}

bool pod_stopped(const Pod& pod) {
  return pod.terminal() && !pod.orphaned &&
         std::none_of(pod.containers.begin(), pod.containers.end(),
                      [](const Container& one) { return one.running_since.has_value(); });
}

std::optional<UnixTime> last_exit(const Pod& pod) {
  std::optional<UnixTime> last;
  for (const Container& container : pod.containers) {
    if (container.has_exited && !container.exited_at) return std::nullopt;
    last = std::max(last, container.exited_at);
  }
  return last;
}

Finding judge_status(const Pod& pod, const std::string& container, const JobTiming& job) {
  if (job.began_later(pod_began(pod))) return {Is::unrelated, {}};
  if (pod_stopped(pod)) {
    const auto exit = last_exit(pod);
    if (exit && job.exited_earlier(*exit)) return {Is::unrelated, {}};
    return {Is::ended, fmt::format("ended in phase {}", pod.phase), true};
  }
  const bool named = std::any_of(pod.containers.begin(), pod.containers.end(),
                                 [&](const Container& one) { return one.name == container; });
  std::map<Is, Finding> found;
  for (const Container& one : pod.containers) {
    if (named && one.name != container) continue;
    Finding finding = judge_container(one, job);
    found.try_emplace(finding.is, finding);
  }
  if (found.contains(Is::alive) && found.contains(Is::ended)) {
    return {Is::unclear,
            "has some containers that ended and some that run: name the worker's with "
            "kubernetes:NAMESPACE/CONTAINER"};
  }
  if (found.empty() || (found.contains(Is::alive) && (pod.terminal() || pod.phase == "Unknown"))) {
    return {Is::unclear,
            fmt::format("is {} without a reported exit: waiting for the kubelet", pod.phase)};
  }
  for (const Is is : {Is::unclear, Is::alive, Is::ended}) {
    if (found.contains(is)) return found.at(is);
  }
  return {Is::unrelated, {}};
}

Finding judge_vanished(const Node& node, PodSighting& pod, UnixTime read_at, Duration skew) {
  const UnixTime gone = pod.gone.value_or(pod.seen);
  const std::string& name = pod.node;
  const std::string which = name.empty() ? "a node" : fmt::format("node {}", name);
  const auto doubt = [&](Is is, const char* rest) {
    return Finding{is, fmt::format("is gone but may still run, because {} {}", which, rest)};
  };
  switch (node.state) {
    case Node::State::ready: break;
    case Node::State::out_of_service:
      return {Is::ended, fmt::format("is gone, and {} is out of service", which)};
    case Node::State::not_ready:
      return doubt(Is::unclear,
                   "is not ready: once it is powered off, taint it with "
                   "node.kubernetes.io/out-of-service");
    case Node::State::deleted:
      return doubt(Is::unclear,
                   "was deleted without reporting its exit: use ql3 requeue. Only "
                   "--presume-dead or the lease of ql3 run recovers such a job automatically");
    case Node::State::forbidden:
      return doubt(Is::unclear, "cannot be read: grant get and list on nodes");
    case Node::State::unavailable: return doubt(Is::unavailable, "has not been read yet");
  }
  // The Ready condition outlasts a network partition, so the node must have reported since.
  const UnixTime informed = std::max(gone + skew, node.ready_since) + assumed_skew;
  const UnixTime monitored = std::max(gone + node_monitor_delay, informed);
  const bool silent = node.lease_forbidden
                          ? read_at < monitored
                          : node.renewed && std::min(*node.renewed, read_at + skew) <= informed;
  if (silent) return doubt(Is::unclear, "has not reported since: waiting for its heartbeat");

  // A forced deletion removes the pod from the API at once, but not from its node. The kubelet
  // completes a termination that had begun (kubernetes/kubernetes#83916), and some releases grant
  // the period in the specification to any pod (#120449). A kubelet that was cut off starts that
  // period when it returns, so it is counted from the first heartbeat.
  bool in_grace = !name.empty() && read_at < gone + pod.grace;
  if (node.lease_forbidden) {
    in_grace = read_at < monitored + pod.grace;
  } else if (node.renewed) {
    if (pod.node_informed <= informed) pod.node_informed = node.renewed;
    in_grace = in_grace || *node.renewed < pod.node_informed.value_or(*node.renewed) + pod.grace;
  }
  if (in_grace) {
    return {Is::unclear,
            fmt::format("is gone but may still run, because its grace period of {} s has not ended",
                        pod.grace / std::chrono::seconds(1))};
  }
  return {Is::ended, fmt::format("is gone, and {} is ready", name.empty() ? "every node" : which)};
}

}  // namespace ql3::kube
