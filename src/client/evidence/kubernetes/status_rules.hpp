// What the reported status of one pod or node means for a worker. These functions perform no I/O.
#pragma once

#include <optional>
#include <string>

#include "client/evidence/kubernetes/facts.hpp"

namespace ql3::kube {

struct Finding {
  enum class Is {
    unrelated,  // it was not running when the job started
    alive,
    ended,
    unclear,
    unavailable  // the API has not provided what is needed
  };
  Is is;
  // Continues "pod NAME ".
  std::string text;
  // The kubelet reported this end, as opposed to its being inferred.
  bool observed = false;
  bool is_oom_kill = false;
};

// When a worker was alive, and how far a pod's timestamps can be trusted in comparison.
struct JobTiming {
  std::optional<UnixTime> started_at;
  std::optional<UnixTime> named_at;  // by the node's own clock
  // The pod's timestamps are ahead of the clock of `started_at` by at most this much.
  Duration ahead_max{};
  // An exit that is stamped this much before `started_at` may still be the worker's.
  Duration exit_slack{};

  // Whether something that began at `stamp` is certainly younger than the worker.
  bool began_later(UnixTime stamp) const;
  // Whether the worker certainly existed before an exit at `stamp`.
  bool exited_later(UnixTime stamp) const;
  // Whether an exit at `stamp` is too early to be the worker's.
  bool exited_earlier(UnixTime stamp) const;
};

// The earliest sign of the pod on any clock.
UnixTime pod_began(const Pod& pod);

// Whether the kubelet has reported that nothing in the pod runs or will run again.
bool pod_stopped(const Pod& pod);
std::optional<UnixTime> last_exit(const Pod& pod);

// If the pod has no container named `container`, any of its containers may be the worker.
Finding judge_status(const Pod& pod, const std::string& container, const JobTiming& job);

// Whether a pod that was missing at `pod.gone`, without a final status, has been stopped by its
// node. `read_at` is when the node was read, by the same clock. If the pod's node is not known,
// `node` stands for all nodes. Sets `pod.node_informed`.
Finding judge_vanished(const Node& node, PodSighting& pod, UnixTime read_at, Duration skew);

}  // namespace ql3::kube
