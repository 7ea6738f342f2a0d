// The pods of one namespace, including recently deleted ones, indexed by the names of workers.
#pragma once

#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "client/evidence/kubernetes/facts.hpp"
#include "client/evidence/kubernetes/matching.hpp"
#include "client/evidence/kubernetes/rules.hpp"

namespace ql3::kube {

// One reading of the supervisor's clocks.
struct Instant {
  Clock::Time boot;
  UnixTime wall;

  static Instant now();
};

// Whether two versions of a pod report the same container starts and exits.
bool same_container_runs(const Pod& one, const Pod& other);

// Performs no I/O, and is not synchronized.
class PodTable {
 public:
  // These return whether a pod changed that find() has returned before. `following` means that the
  // supervisor learns of changes as they happen.
  bool put(Pod pod, Instant now, bool following);
  bool remove(const std::string& uid, Clock::Time last_present, Clock::Time now);
  // Applies a complete list. The pods that it lacks still existed at `last_present`.
  bool assign(std::vector<Pod> pods, Clock::Time last_present, Instant now, bool following);

  // The pods that may match; match_pod decides.
  std::vector<PodPtr> find(const PodReference& reference);
  // Sets the fields that describe pods.
  NamespaceFacts facts(const PodReference& reference, const std::vector<PodSighting>& sightings);

  std::size_t size() const { return pods_.size(); }

 private:
  struct Entry {
    PodPtr pod;
    bool wanted = false;
  };

  std::vector<std::string> keys_of(const Pod& pod) const;
  void replace(Entry& entry, PodPtr pod);
  void forget_old_deletions(Clock::Time now);

  std::map<std::string, Entry> pods_;  // by UID
  std::set<std::pair<std::string, Entry*>> index_;
  std::set<std::string> indexed_labels_;  // as ",key="
  std::multimap<Clock::Time, std::string> deletions_;
  int unaddressed_ = 0;
};

}  // namespace ql3::kube
