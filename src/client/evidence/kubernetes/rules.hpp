// Decides whether a worker is alive from all pods that may be it. Performs no I/O.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/evidence/kubernetes/facts.hpp"
#include "client/worker/evidence.hpp"

namespace ql3::kube {

struct ClusterFacts {
  // Distinguishes clusters whose supervisors share a database.
  std::string cluster;
  // The operator asserts that every worker is a pod of the watched namespaces.
  bool all_workers = false;
  // The database's clock at Clock::Time().
  UnixTime database_epoch{};
  Duration database_error{};
  // How far the clock of the supervisor or of the API server is ahead of the database's.
  Duration ahead{};
  // How far the supervisor's clock is behind it. A job that its worker stamped looks that much
  // older.
  Duration behind{};
  // The nodes that were read, by name. The empty name stands for all nodes together.
  std::map<std::string, Node> nodes;

  UnixTime database_time(Clock::Time time) const {
    return database_epoch + std::chrono::duration_cast<Duration>(time.time_since_epoch());
  }
};

// What is known of one namespace, as far as it concerns one worker.
struct NamespaceFacts {
  std::string name;
  std::string container;  // the worker's, if the operator named it
  std::string error;      // why the pods are not known at present
  Clock::Time listed{};   // when the last complete list began
  Clock::Time current{};  // up to when changes have been received
  bool empty = false;
  // Whether a pod may be running with an address that its status does not report yet.
  bool has_unaddressed_pod = false;
  // The pods that may match the worker's name, and those that did when they were sighted.
  std::vector<PodPtr> pods;
};

struct PodRuling {
  Sign sign = Sign::none;
  ProbeAnswer answer;
  bool lacked_resources = false;  // see Evidence
  // The worker has exited after a stop signal, and its pod does not show why yet.
  bool awaits_cause = false;
  // New or changed sightings, which the caller must record.
  std::vector<PodSighting> record;
  // The nodes that the answer depends on, each with the time after which it must have been read.
  std::map<std::string, UnixTime> nodes;
  // The namespaces that must be listed again before the worker can be called dead.
  std::set<std::string> outdated;
  // The namespace and name of each pod that a not_running answer rests on.
  std::set<std::pair<std::string, std::string>> ended;
};

PodRuling judge_pods(const Worker& worker, const ClusterFacts& cluster,
                     const std::vector<NamespaceFacts>& namespaces,
                     const std::vector<PodSighting>& sightings);

}  // namespace ql3::kube
