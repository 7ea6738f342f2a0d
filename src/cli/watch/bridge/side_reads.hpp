// Checking a batch needs the clock and the sightings of the queue's database. After a mass failure,
// they are read in the round trip that sends the previous batch's verdicts.
#pragma once

#include <map>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

// Thread rule: any thread.
class SideReads {
 public:
  // Returns the only value of `query`. Throws StoreError.
  Parameter call(Remote& queue, const Source& source, const std::string& query);

  // Each returns a result of call() once, if that call began a moment ago.
  std::optional<DatabaseTime> take_time();
  std::optional<SightingsByName> take_sightings(const std::string& kind,
                                                std::span<const std::string> names);

  // The next check probably needs the sightings of these names again.
  void note_names(const std::string& kind, std::span<const std::string> names);
  // Call it when sightings are written.
  void forget();

 private:
  struct Read {
    Clock::Time sent;
    std::optional<DatabaseTime> time;
    std::string kind;
    std::vector<std::string> names;
    std::optional<SightingsByName> sightings;
  };

  bool is_recent() const;

  std::mutex mutex_;
  std::map<std::string, std::vector<std::string>> names_;  // by kind
  Read last_;
};

}  // namespace ql3::cli::watch
