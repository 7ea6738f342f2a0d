#include "client/evidence/kubernetes/rules.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "client/evidence/kubernetes/death_record.hpp"
#include "client/evidence/kubernetes/matching.hpp"
#include "client/evidence/kubernetes/status_rules.hpp"
#include "client/worker/answers.hpp"
#include "client/worker/names.hpp"

namespace ql3::kube {

namespace {

// A smaller difference between clocks is normal, and no sign that one of them is unsynchronized.
constexpr std::chrono::milliseconds skew_noise{250};
// The sighting of a reusable name is extended at most this often, and only for newer jobs.
constexpr std::chrono::seconds sighting_refresh_min{10};
// A vanished pod whose node cannot be checked casts doubt on its successors' jobs for this long.
constexpr std::chrono::hours predecessor_doubt_max{1};

// The rules for one worker.
class PodCase {
  using Is = Finding::Is;

 public:
  PodCase(const Worker& worker, const ClusterFacts& cluster,
          const std::vector<NamespaceFacts>& namespaces, const std::vector<PodSighting>& sightings)
      : worker_(worker),
        cluster_(cluster),
        namespaces_(namespaces),
        sightings_(sightings),
        reference_(pod_reference(worker)) {}

  PodRuling decide() && {
    std::set<std::string> cached;
    for (const NamespaceFacts& space : namespaces_) {
      for (const PodPtr& pod : space.pods) {
        if (cached.insert(pod->uid).second) consider_pod(*pod, space);
      }
    }
    for (const PodSighting& seen : sightings_) {
      if (!cached.contains(seen.uid) && seen.uid != never_seen_uid) consider_sighting(seen);
    }
    if (candidates_.empty() && is_placed_here()) consider_absence();
    ruling_.answer = conclude();
    return std::move(ruling_);
  }

 private:
  struct Candidate {
    Finding finding;
    PodSighting pod;
    bool out_of_reach = false;
  };

  const PodSighting* sighting_of(const std::string& uid) const {
    for (const PodSighting& seen : sightings_) {
      if (seen.uid == uid) return &seen;
    }
    return nullptr;
  }

  const Candidate* first_candidate(Is is) const {
    for (const Candidate& candidate : candidates_) {
      if (candidate.finding.is == is) return &candidate;
    }
    return nullptr;
  }

  void add(Finding finding, const PodSighting& pod) {
    const PodSighting* const known = sighting_of(pod.uid);
    const bool related = finding.is != Is::unrelated;
    if (known != nullptr ? *known != pod : related) ruling_.record.push_back(pod);
    if (related) candidates_.push_back({std::move(finding), pod});
  }

  JobTiming timing(const PodSighting& seen, const Pod* pod) const {
    JobTiming job{worker_.started_at, worker_.named_at, assumed_skew + seen.skew, -seen.skew};
    if (seen.unique || worker_.named_at) job.exit_slack = assumed_skew;
    if (pod == nullptr || !pod->accepted) return job;
    // The node accepted the pod after it was scheduled, which bounds how far its clock was ahead.
    const Duration bound = std::max(*pod->accepted - pod->scheduled, Duration()) + stamp_precision +
                           cluster_.ahead + cluster_.database_error;
    const bool synchronized = pod->change_witnessed && seen.skew == Duration();
    job.ahead_max = synchronized ? bound : std::max(bound, job.ahead_max);
    return job;
  }

  // Whether the pod is known to have had the worker's name at a time when the worker existed.
  bool held_name(const PodSighting& seen) const {
    const UnixTime until = seen.seen - cluster_.behind;
    if (seen.unique || (worker_.named_at && *worker_.named_at <= until)) return true;
    return worker_.started_at && *worker_.started_at <= until;
  }

  PodSighting first_sighting(const Pod& pod, Match match, UnixTime present) const {
    return {.cluster = cluster_.cluster,
            .name_space = pod.name_space,
            .name = pod.name,
            .uid = pod.uid,
            .node = pod.node,
            .unique = match == Match::unique,
            .began = pod_began(pod),
            .seen = present,
            .gone = {},
            .grace = pod.grace};
  }

  PodSighting describe(const Pod& pod, Match match, const NamespaceFacts& space) const {
    const UnixTime present = cluster_.database_time(pod.removed ? pod.last_present : space.current);
    const PodSighting* const known = sighting_of(pod.uid);
    PodSighting seen = known != nullptr ? *known : first_sighting(pod, match, present);
    seen.node = pod.node;
    seen.grace = std::max(seen.grace, pod.grace);
    const Duration skew = pod.clock_lead + cluster_.ahead;
    if (skew > seen.skew + skew_noise) seen.skew = skew;
    if (seen.stopped) return seen;

    UnixTime held_until = seen.seen;
    if (pod_stopped(pod)) {
      seen.stopped = true;
      seen.gone = cluster_.database_time(pod.changed);
      if (const auto exit = last_exit(pod)) {
        held_until = std::min(*exit + stamp_precision - seen.skew, *seen.gone);
      } else {
        held_until = pod.change_witnessed ? *seen.gone : known != nullptr ? seen.seen : seen.began;
      }
    } else if (pod.removed && !seen.gone) {
      seen.gone = cluster_.database_time(*pod.removed);
      held_until = std::max(present, seen.seen);
    } else if (!seen.gone && worker_.started_at && !held_name(seen) &&
               present > seen.seen + sighting_refresh_min) {
      held_until = present;
    }
    if (match != Match::none) seen.seen = held_until;
    return seen;
  }

  void consider_pod(const Pod& pod, const NamespaceFacts& space) {
    const Match match = match_pod(reference_, pod);
    if (match == Match::none) {
      // Its address or label may have changed since it was sighted.
      const PodSighting* const known = sighting_of(pod.uid);
      similar_pod_ = similar_pod_ || !pod.removed;
      if (known == nullptr) return;
    }
    if (!space.error.empty()) {
      unreadable_candidate_ = true;
      return;
    }
    if (match == Match::node && !cluster_.all_workers) {
      node_name_ = true;
      return;
    }
    PodSighting seen = describe(pod, match, space);
    Finding finding = judge_status(pod, space.container, timing(seen, &pod));
    if (finding.is == Is::unrelated) {
      if (!pod.removed && !pod.terminal()) {
        successors_.emplace(pod.name_space, pod.name);
        similar_pod_ = similar_pod_ || !timing(seen, &pod).began_later(pod.created);
      }
    } else if (finding.is == Is::ended) {
      // A label is also on the pods that held it earlier, and an address stays on finished pods.
      const bool passed_on = match == Match::none || (seen.stopped && reference_.text != pod.name);
      if (passed_on && worker_.started_at && !held_name(seen)) finding.is = Is::unrelated;
      // An exit that was already known before the job started proves nothing, however it is
      // stamped.
      if (worker_.started_at > seen.gone.value_or(seen.seen) + assumed_skew + seen.skew &&
          seen.stopped)
        finding.is = Is::unrelated;
    } else if (pod.removed) {
      finding = judge_missing(seen);
    } else if (finding.is == Is::alive && pod.not_ready && is_unreachable(pod.node)) {
      finding = {Is::unclear,
                 fmt::format("is on node {}, which is not ready: once it is powered off, "
                             "taint it with node.kubernetes.io/out-of-service",
                             pod.node)};
    }
    if (finding.is != Is::unrelated && (pod.is_evicted || finding.is_oom_kill)) {
      ruling_.lacked_resources = true;
    }
    // A deploy marks the pod as deleted before its SIGTERM. The kubelet reports an eviction only
    // after the containers have ended, which is later than the wrapper's record of the exit.
    if (finding.is == Is::alive && !pod.is_being_deleted && !ruling_.lacked_resources &&
        worker_.silence.was_shut_down && worker_.incarnation_state == "exited") {
      ruling_.awaits_cause = true;
    }
    // Changes arrive in order, so every pod that is older than this exit has arrived as well.
    if (finding.is == Is::ended) complete_.insert(space.name);
    add(std::move(finding), seen);
  }

  void consider_sighting(PodSighting seen) {
    if (timing(seen, nullptr).began_later(seen.began)) return;
    if (!worker_.name_space.empty() && worker_.name_space != seen.name_space) return;
    const auto space = std::find_if(namespaces_.begin(), namespaces_.end(),
                                    [&](const auto& one) { return one.name == seen.name_space; });
    if (space == namespaces_.end() || seen.cluster != cluster_.cluster) {
      if (seen.stopped || lost_address(seen)) return;
      const Finding finding{
          Is::unclear,
          fmt::format("was seen in namespace {}{}: run a supervisor that watches it",
                      seen.name_space, space == namespaces_.end() ? "" : " of another cluster")};
      candidates_.push_back({finding, seen, true});
      return;
    }
    if (!space->error.empty()) {
      unreadable_candidate_ = true;
      return;
    }
    if (!seen.gone) {
      // Another supervisor may have seen a pod that has not arrived here yet.
      if (!listed_after(*space, seen.seen)) return;
      seen.gone = cluster_.database_time(space->current);
    }
    Finding finding = judge_missing(seen);
    add(std::move(finding), seen);
  }

  // Within a cluster, a pod no longer has an address that a later pod received.
  bool lost_address(const PodSighting& seen) const {
    return seen.cluster == cluster_.cluster && refers_to_address(reference_) && !held_name(seen) &&
           std::any_of(candidates_.begin(), candidates_.end(),
                       [&](const Candidate& other) { return other.pod.began > seen.seen; });
  }

  // Whether the pod ended so close to the start of the job that another may have had its address.
  bool address_may_have_moved(const PodSighting& seen) const {
    return seen.gone && refers_to_address(reference_) &&
           worker_.started_at > seen.seen - cluster_.behind - assumed_skew - stamp_precision;
  }

  // For a pod that no longer exists. Notes in `seen` when it is proven to have stopped.
  Finding judge_missing(PodSighting& seen) {
    const UnixTime gone = seen.gone.value_or(seen.seen);
    Finding finding{Is::ended, "is gone, and its containers have stopped"};
    if (!seen.stopped) {
      const Node node = node_read_after(seen.node, gone);
      const bool uncheckable =
          node.state == Node::State::deleted || node.state == Node::State::forbidden;
      if (uncheckable && worker_.started_at > gone + predecessor_doubt_max)
        return {Is::unrelated, {}};
      finding = judge_vanished(node, seen, cluster_.database_time(node.read), seen.skew);
      if (finding.is != Is::ended) return finding;
      seen.stopped = true;
    }
    if (worker_.started_at > gone) return {Is::unrelated, {}};
    const bool replaced =
        reference_.text == seen.name && successors_.contains({seen.name_space, seen.name});
    if (held_name(seen) || replaced || !worker_.started_at) return finding;
    return {Is::unrelated, {}};
  }

  bool is_placed_here() const {
    if (reference_.form == PodReference::Form::uid) {
      return is_uuid(reference_.text) && (cluster_.all_workers || !worker_.name_space.empty());
    }
    return cluster_.all_workers && !similar_pod_;
  }

  // For a worker that belongs here but was never seen, so that its node is not known.
  void consider_absence() {
    PodSighting seen;
    seen.uid = never_seen_uid;
    seen.name = reference_.text;
    seen.cluster = cluster_.cluster;
    for (const NamespaceFacts& space : namespaces_) {
      // A misspelled namespace looks like an empty one.
      if (!space.error.empty() || (space.empty && reference_.form != PodReference::Form::uid))
        return;
      if (space.has_unaddressed_pod && refers_to_address(reference_)) return;
      if (!worker_.started_at || !listed_after(space, *worker_.started_at)) return;
      seen.name_space = space.name;
      seen.gone = std::max(seen.gone.value_or(UnixTime()), cluster_.database_time(space.current));
    }
    const PodSighting* const known = sighting_of(never_seen_uid);
    if (known != nullptr && known->gone > worker_.started_at) {
      seen.gone = known->gone;
      seen.node_informed = known->node_informed;
    }
    const Node all = node_read_after({}, seen.gone.value_or(UnixTime()));
    Finding finding = judge_vanished(all, seen, cluster_.database_time(all.read), cluster_.ahead);
    add(std::move(finding), seen);
  }

  bool listed_after(const NamespaceFacts& space, UnixTime time) {
    if (cluster_.database_time(space.listed) > time + cluster_.behind) return true;
    ruling_.outdated.insert(space.name);
    return false;
  }

  Node node_read_after(const std::string& name, UnixTime time) {
    ruling_.nodes[name] = std::max(ruling_.nodes[name], time);
    const auto node = cluster_.nodes.find(name);
    const bool recent =
        node != cluster_.nodes.end() && cluster_.database_time(node->second.read) >= time;
    return recent ? node->second : Node();
  }

  bool is_unreachable(const std::string& node) {
    const Node::State state = node_read_after(node, {}).state;
    return state == Node::State::not_ready || state == Node::State::out_of_service ||
           state == Node::State::deleted;
  }

  static std::string reason_of(const Candidate& candidate) {
    return fmt::format("pod {} {}", candidate.pod.name, candidate.finding.text);
  }

  ProbeAnswer conclude() {
    const Candidate* const ended = first_candidate(Is::ended);
    if (const Candidate* const alive = first_candidate(Is::alive)) {
      if (ended == nullptr) {
        ruling_.sign = Sign::pod_running;
        return {Verdict::running, Why::none, reason_of(*alive), {}};
      }
      return unverifiable_worker(
          fmt::format("{} matches a pod that runs and one that ended: record pod_uid, or "
                      "let the connection carry the tag of ql3 run",
                      reference_.text));
    }
    const bool identified = ended != nullptr && ended->pod.unique && !unreadable_candidate_;
    for (const NamespaceFacts& space : namespaces_) {
      if (identified) break;
      if (!space.error.empty()) return no_answer(space.error);
      if (ended != nullptr && space.has_unaddressed_pod && address_may_have_moved(ended->pod)) {
        return no_answer("Kubernetes: waiting for a pending pod to report its address");
      }
      if (ended != nullptr && !complete_.contains(space.name)) {
        listed_after(space, worker_.started_at.value_or(ended->pod.seen));
      }
    }
    if (const Candidate* const unclear = first_candidate(Is::unclear)) {
      return unclear->out_of_reach && candidates_.size() == 1
                 ? worker_out_of_reach(reference_.text, reason_of(*unclear))
                 : unverifiable_worker(reason_of(*unclear));
    }
    if (const Candidate* const waiting = first_candidate(Is::unavailable)) {
      return no_answer(reason_of(*waiting));
    }
    if (!ruling_.outdated.empty()) return no_answer("Kubernetes: waiting for a new list of pods");
    if (node_name_) {
      return unverifiable_worker(
          fmt::format("{} is a node with hostNetwork pods: name the worker after its pod, or "
                      "let its connection carry the tag of ql3 run",
                      reference_.text));
    }
    if (ended != nullptr) return dead(*ended);
    const std::string younger = successors_.empty() ? "" : successors_.begin()->second;
    return worker_out_of_reach(reference_.text, no_match_advice(reference_, younger));
  }

  ProbeAnswer dead(const Candidate& ended) {
    ruling_.sign = Sign::container_exit;
    for (const Candidate& candidate : candidates_) {
      ruling_.ended.emplace(candidate.pod.name_space, candidate.pod.name);
      if (!candidate.finding.observed) ruling_.sign = Sign::pod_gone;
    }
    return {Verdict::not_running, Why::none, reason_of(ended),
            describe_death(worker_, ended.pod, ended.finding.text, namespaces_)};
  }

  const Worker& worker_;
  const ClusterFacts& cluster_;
  const std::vector<NamespaceFacts>& namespaces_;
  const std::vector<PodSighting>& sightings_;
  const PodReference reference_;

  PodRuling ruling_;
  std::vector<Candidate> candidates_;
  // Live pods with the worker's name that are too young to be it, by namespace and name.
  std::set<std::pair<std::string, std::string>> successors_;
  // The namespaces whose pods are known up to the start of the job.
  std::set<std::string> complete_;
  // A live pod that is no candidate, yet too close a match to call the worker absent.
  bool similar_pod_ = false;
  bool node_name_ = false;
  bool unreadable_candidate_ = false;
};

}  // namespace

PodRuling judge_pods(const Worker& worker, const ClusterFacts& cluster,
                     const std::vector<NamespaceFacts>& namespaces,
                     const std::vector<PodSighting>& sightings) {
  return PodCase(worker, cluster, namespaces, sightings).decide();
}

}  // namespace ql3::kube
