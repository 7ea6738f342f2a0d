#include "client/evidence/kubernetes/wrapper_pod.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace ql3::kube {

namespace {

// Leaves room for the stamps of a restart that follows the last renewal closely.
constexpr std::chrono::seconds last_renewal_margin{15};

}  // namespace

std::optional<Worker> wrapper_as_pod(const Worker& worker) {
  const std::string& state = worker.incarnation_state;
  // After an exit, only the pod can tell an eviction from a deploy.
  const bool is_open = worker.is_wrapper_running() || state == "lapsed" || state == "presumed" ||
                       worker.silence.was_shut_down;
  // A host name is text of the wrapper's choice, and must not pass for a label.
  if (!is_open || worker.wrapper_host.empty() || worker.wrapper_host.contains('=') ||
      worker.wrapper_host == worker.pod || !worker.pod_uid.empty()) {
    return std::nullopt;
  }
  Worker wrapper = worker;
  wrapper.host = wrapper.pod = worker.wrapper_host;
  wrapper.host_truncated = wrapper.pod_stated = false;
  wrapper.named_at.reset();
  // A virtual machine, or a pod of another cluster, can have the name of a pod that ends. Its
  // wrapper renews after that end, and may go silent later for any reason.
  if (worker.silence.since) {
    wrapper.started_at = std::max<std::optional<UnixTime>>(
        worker.started_at, *worker.silence.since - last_renewal_margin);
  }
  return wrapper;
}

void add_wrapper_pod(const Worker& worker, Evidence of_wrapper, Evidence& own) {
  own.lacked_resources = of_wrapper.lacked_resources =
      own.lacked_resources || of_wrapper.lacked_resources;
  // While the wrapper renews, no pod's end can be its own, and the search has only served to record
  // a sighting. A recorded end needs no further evidence.
  if (worker.incarnation_state != "lapsed" && worker.incarnation_state != "presumed") return;
  // Wrapping never removes evidence.
  if (own.sign != Sign::none) return;
  // With --table, a dispatcher may have handed the job on, or a second worker may have taken it.
  if (of_wrapper.answer.verdict == Verdict::not_running && !worker.silence.is_sole) return;
  if (of_wrapper.sign != Sign::none || worker.pod.empty()) own = std::move(of_wrapper);
}

}  // namespace ql3::kube
