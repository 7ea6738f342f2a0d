// What the Kubernetes probe observes and remembers.
#pragma once

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/clock.hpp"
#include "client/worker/worker.hpp"
#include "client/worker/worker_probe.hpp"

namespace ql3::kube {

using Duration = std::chrono::microseconds;

// The assumed limit on the difference between two clocks, unless something shows otherwise.
inline constexpr Duration assumed_skew = std::chrono::seconds(5);
// Kubernetes truncates most timestamps to this.
inline constexpr Duration stamp_precision = std::chrono::seconds(1);

// Kubernetes' default for terminationGracePeriodSeconds.
inline constexpr Duration default_grace = std::chrono::seconds(30);

// Times are by the node's clock.
struct Container {
  std::string name;
  std::string summary;  // of its state, for the evidence
  // The start of the run that is reported as in progress.
  std::optional<UnixTime> running_since;
  // The most recent exit.
  bool has_exited = false;
  std::optional<UnixTime> exited_at;
  std::string exit_reason;
  // It has terminated, and its restart policy does not start it again.
  bool finished = false;
  // An init container other than a native sidecar.
  bool init = false;
};

// The fields of a pod that the rules need.
struct Pod {
  std::string name_space;
  std::string name;
  std::string uid;
  std::string version;
  std::string node;
  std::string hostname;  // as the kubelet sets it
  std::string subdomain;
  std::vector<std::string> ips;
  std::string labels;  // ",key=value,key=value,"
  std::string phase;
  std::vector<Container> containers;
  bool random_name = false;  // its name ends in a generated suffix
  bool host_network = false;
  bool not_ready = false;
  // The control plane set the phase to Failed without hearing from the node.
  bool orphaned = false;
  bool is_being_deleted = false;
  bool is_evicted = false;
  // The longest grace period that its specification or a deletion has given it.
  Duration grace = default_grace;
  UnixTime created{};                // by the API server's clock
  UnixTime scheduled{};              // by the API server's clock
  std::optional<UnixTime> accepted;  // by the node's clock

  // The remaining fields are the supervisor's own observations.
  // When the latest container start or exit was first read, and whether that was as it happened.
  Clock::Time changed{};
  bool change_witnessed = false;
  // How far a timestamp from the node has been in the future, by the supervisor's clock.
  Duration clock_lead{};
  // For a deleted pod: it still existed at `last_present`, and no longer at `removed`.
  std::optional<Clock::Time> removed;
  Clock::Time last_present{};

  bool terminal() const { return phase == "Succeeded" || phase == "Failed"; }
};

using PodPtr = std::shared_ptr<const Pod>;

struct Node {
  enum class State { ready, not_ready, out_of_service, deleted, forbidden, unavailable };
  State state = State::unavailable;
  UnixTime ready_since{};
  // The kubelet's latest heartbeat; empty if the node has no Lease or that cannot be read.
  std::optional<UnixTime> renewed;
  bool lease_forbidden = false;
  Clock::Time read{};  // when the request was sent
};

// A pod that had a worker's name while a job used that name.
struct PodSighting {
  std::string cluster;
  std::string name_space;
  std::string name;
  std::string uid;
  std::string node;
  // No other pod, earlier or later, answers to the worker's name.
  bool unique = false;
  UnixTime began{};
  // How far the pod's timestamps were seen to be ahead of the database's clock.
  Duration skew{};
  // By the database's clock: the pod had the name until at least `seen`, and was missing at `gone`.
  UnixTime seen{};
  std::optional<UnixTime> gone;
  // All of its containers are known to have stopped.
  bool stopped = false;
  Duration grace = default_grace;
  // The first heartbeat of its node that was seen after `gone`, by the node's clock.
  std::optional<UnixTime> node_informed = {};

  bool operator==(const PodSighting&) const = default;
};

// The place of the record that notes since when a worker that was never seen has been missing.
inline constexpr char never_seen_uid[] = "never seen";

Sighting to_sighting(const PodSighting& seen);
std::optional<PodSighting> pod_sighting_of(const Sighting& sighting);

}  // namespace ql3::kube
