#include "client/worker/local_memory.hpp"

namespace ql3 {

std::vector<Sighting> LocalMemory::sightings(const std::string& name) {
  const std::lock_guard lock(mutex_);
  const auto entry = entries_.find(name);
  if (entry == entries_.end()) return {};
  entry->second.used = BootClock::now();
  return entry->second.sightings;
}

void LocalMemory::record(const std::string& name, const Sighting& sighting) {
  const std::lock_guard lock(mutex_);
  const Clock::Time now = BootClock::now();
  if (now - pruned_ > unused_max) {
    std::erase_if(entries_, [&](const auto& entry) { return entry.second.used < pruned_; });
    pruned_ = now;
  }
  Entry& entry = entries_[name];
  entry.used = now;
  for (Sighting& known : entry.sightings) {
    if (known.place != sighting.place) continue;
    known = sighting;
    return;
  }
  if (entry.sightings.size() == sightings_max) entry.sightings.erase(entry.sightings.begin());
  entry.sightings.push_back(sighting);
}

}  // namespace ql3
