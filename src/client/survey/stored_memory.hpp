// The sightings of one kind: stored in the database, and cached while a probe asks for them.
#pragma once

#include <functional>
#include <map>
#include <mutex>
#include <string>

#include "client/survey/store.hpp"

namespace ql3 {

// Whether a supervisor of this kind may be running in this place.
using PresenceQuery = std::function<bool(const std::string& kind, const std::string& place)>;

// Thread rule: any thread.
class StoredMemory final : public WorkerMemory {
 public:
  StoredMemory(std::string kind, SurveyStore& store, PresenceQuery presence, const Clock& clock);

  std::vector<Sighting> sightings(const std::string& name) override;
  void record(const std::string& name, const Sighting& sighting) override;
  bool supervisor_may_run(const std::string& place) override;

  // Reads what other supervisors have recorded, and drops names that are no longer asked for.
  // Does nothing if that was done within `age_max`.
  void reload(Clock::Length age_max);
  // Stores new sightings. After an error they are kept for the next call.
  void flush();

 private:
  struct Entry {
    std::vector<Sighting> sightings;
    Clock::Time used;
  };

  Entry& entry(const std::string& name);
  std::vector<std::vector<std::string>> names_in_batches() const;

  const std::string kind_;
  SurveyStore& store_;
  const PresenceQuery presence_;
  const Clock& clock_;

  std::mutex mutex_;
  std::map<std::string, Entry> cache_;
  SightingsByName unsaved_;
  Clock::Time loaded_;
  std::optional<Clock::Time> marked_used_;
};

}  // namespace ql3
