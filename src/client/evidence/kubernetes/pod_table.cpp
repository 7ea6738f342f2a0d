#include "client/evidence/kubernetes/pod_table.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

namespace ql3::kube {

namespace {

constexpr std::chrono::minutes deletion_age_max{10};
constexpr std::size_t deletions_max = 5000;

UnixTime newest_node_stamp(const Pod& pod) {
  UnixTime newest = pod.accepted.value_or(UnixTime());
  for (const Container& container : pod.containers) {
    newest = std::max({newest, container.running_since.value_or(UnixTime()),
                       container.exited_at.value_or(UnixTime())});
  }
  return newest;
}

bool is_unaddressed(const Pod& pod) {
  return pod.ips.empty() && !pod.node.empty() && pod.phase == "Pending" && !pod.removed;
}

void note_observation(Pod& pod, const Pod* previous, Instant now, bool following) {
  pod.changed = now.boot;
  pod.change_witnessed = following;
  pod.clock_lead = std::max(newest_node_stamp(pod) - now.wall, Duration());
  if (previous == nullptr) return;
  pod.clock_lead = std::max(pod.clock_lead, previous->clock_lead);
  // A second deletion shortens the period in the API, but the kubelet keeps the first.
  pod.grace = std::max(pod.grace, previous->grace);
  // The final status of a pod may omit the address that it had.
  if (pod.ips.empty()) pod.ips = previous->ips;
  if (same_container_runs(pod, *previous)) {
    pod.changed = previous->changed;
    pod.change_witnessed = previous->change_witnessed;
  }
}

}  // namespace

bool same_container_runs(const Pod& one, const Pod& other) {
  return std::equal(one.containers.begin(), one.containers.end(), other.containers.begin(),
                    other.containers.end(), [](const Container& a, const Container& b) {
                      return a.running_since == b.running_since && a.exited_at == b.exited_at;
                    });
}

Instant Instant::now() {
  const auto wall = std::chrono::system_clock::now().time_since_epoch();
  return {BootClock::now(), std::chrono::duration_cast<UnixTime>(wall)};
}

bool PodTable::put(Pod pod, Instant now, bool following) {
  Entry& entry = pods_[pod.uid];
  if (entry.pod && !entry.pod->removed && !pod.version.empty() &&
      entry.pod->version == pod.version) {
    return false;
  }
  note_observation(pod, entry.pod.get(), now, following);
  const bool changed = entry.wanted && (pod.changed == now.boot || pod.phase != entry.pod->phase);
  replace(entry, std::make_shared<const Pod>(std::move(pod)));
  return changed;
}

bool PodTable::remove(const std::string& uid, Clock::Time last_present, Clock::Time now) {
  forget_old_deletions(now);
  const auto found = pods_.find(uid);
  if (found == pods_.end() || found->second.pod->removed) return false;
  Pod pod = *found->second.pod;
  pod.removed = now;
  pod.last_present = last_present;
  replace(found->second, std::make_shared<const Pod>(std::move(pod)));
  deletions_.emplace(now, uid);
  return found->second.wanted;
}

bool PodTable::assign(std::vector<Pod> pods, Clock::Time last_present, Instant now,
                      bool following) {
  bool changed = false;
  std::set<std::string> uids;
  for (Pod& pod : pods) {
    uids.insert(pod.uid);
    changed = put(std::move(pod), now, following) || changed;
  }
  std::vector<std::string> missing;
  for (const auto& [uid, entry] : pods_) {
    if (!entry.pod->removed && !uids.contains(uid)) missing.push_back(uid);
  }
  for (const std::string& uid : missing) changed = remove(uid, last_present, now.boot) || changed;
  return changed;
}

std::vector<PodPtr> PodTable::find(const PodReference& reference) {
  if (reference.form == PodReference::Form::uid) {
    const auto found = pods_.find(reference.text);
    if (found == pods_.end()) return {};
    found->second.wanted = true;
    return {found->second.pod};
  }
  // Labels are indexed on first use, because most of them never name a worker.
  if (reference.form == PodReference::Form::label) {
    const std::string label =
        fmt::format(",{}=", reference.text.substr(0, reference.text.find('=')));
    const auto has_label = [&](const auto& entry) {
      return entry.second.pod->labels.contains(label);
    };
    if (!indexed_labels_.contains(label) && std::any_of(pods_.begin(), pods_.end(), has_label)) {
      indexed_labels_.insert(label);
      for (auto& [uid, entry] : pods_) replace(entry, entry.pod);
    }
  }
  const std::string key = index_key(reference);
  std::vector<PodPtr> result;
  for (auto at = index_.lower_bound({key, nullptr}); at != index_.end() && at->first == key; ++at) {
    at->second->wanted = true;
    result.push_back(at->second->pod);
  }
  return result;
}

NamespaceFacts PodTable::facts(const PodReference& reference,
                               const std::vector<PodSighting>& sightings) {
  NamespaceFacts facts;
  facts.empty = pods_.empty();
  facts.has_unaddressed_pod = unaddressed_ > 0;
  facts.pods = find(reference);
  for (const PodSighting& seen : sightings) {
    if (const auto found = pods_.find(seen.uid); found != pods_.end()) {
      facts.pods.push_back(found->second.pod);
    }
  }
  return facts;
}

std::vector<std::string> PodTable::keys_of(const Pod& pod) const {
  std::vector<std::string> keys = index_keys(pod);
  for (const std::string& label : indexed_labels_) {
    const std::size_t comma = pod.labels.find(label);
    if (comma == std::string::npos) continue;
    keys.push_back(pod.labels.substr(comma + 1, pod.labels.find(',', comma + 1) - comma - 1));
  }
  return keys;
}

void PodTable::replace(Entry& entry, PodPtr pod) {
  if (entry.pod) {
    for (const std::string& key : keys_of(*entry.pod)) index_.erase({key, &entry});
    if (is_unaddressed(*entry.pod)) --unaddressed_;
  }
  entry.pod = std::move(pod);
  if (entry.pod) {
    for (const std::string& key : keys_of(*entry.pod)) index_.emplace(key, &entry);
    if (is_unaddressed(*entry.pod)) ++unaddressed_;
  }
}

void PodTable::forget_old_deletions(Clock::Time now) {
  while (!deletions_.empty() && (deletions_.size() >= deletions_max ||
                                 now - deletions_.begin()->first > deletion_age_max)) {
    const auto found = pods_.find(deletions_.begin()->second);
    if (found != pods_.end() && found->second.pod->removed) {
      replace(found->second, nullptr);
      pods_.erase(found);
    }
    deletions_.erase(deletions_.begin());
  }
}

}  // namespace ql3::kube
