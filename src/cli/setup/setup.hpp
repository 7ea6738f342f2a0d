// Finds the queues of a database and installs what they lack, after asking once.
#pragma once

#include <algorithm>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "cli/base/command.hpp"
#include "cli/presets/commands.hpp"
#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

// StoreError::word() if the database has no queue that the request can watch.
inline constexpr const char* no_queue_word = "no_queue";

struct SetupRequest {
  DatabaseOptions database;
  Consent consent;
  std::vector<std::string> kinds;  // empty: all
  std::string view;
  std::string transition;
  bool allow_published = false;
  presets::AttachRequest queue;  // what presets::add_queue_options() sets
  // For ql3 setup. It gives a new queue to the wrappers, leaves one with the extension, asks before
  // an upgrade, and fails if a queue cannot be set up.
  bool is_standalone = false;
  bool takes_from_watcher = false;
  bool reinstalls = false;  // also a queue that shows no damage
  // The libraries that an earlier try of this command was going to add. Copies share the set.
  std::shared_ptr<std::set<std::string>> chosen_libraries =
      std::make_shared<std::set<std::string>>();

  bool has_kind(const std::string& kind) const {
    return kinds.empty() || std::ranges::count(kinds, kind) > 0;
  }
  const char* command() const { return is_standalone ? "setup" : "watch"; }
};

// With `bridged`, sources are registered for watchers; otherwise with the database's extension.
// One of the extension has no schema. Returns nothing after --dry-run or a refusal.
std::vector<SourceName> set_up_sources(const SetupRequest& request, bool bridged);

}  // namespace ql3::cli::watch
