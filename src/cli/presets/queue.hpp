// Finds queues and their installed presets. Reads only the system catalogs, and needs neither the
// extension nor any privilege.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/presets/preset.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

// Stored in the comment of the transition function, so that attaching again keeps them.
struct Settings {
  std::string kind;
  std::optional<int> max_deaths;
  bool fail_on_death = false;
  bool trust_pooler = false;
};

struct Queue {
  Preset preset;
  std::string schema;
  std::string owner;           // of the queue's table; empty if there is no such table
  bool has_columns = false;    // false for an unsupported release or an unrelated table
  bool has_index = false;      // also a partial or invalid one, left by an interrupted attach
  int installed_revision = 0;  // 0: not installed
  Settings settings;
};

// A queue in `schema` with the preset's default settings, as assumed without a database.
Queue assumed_queue(const Preset& preset, const std::string& schema);

// Every schema that has the preset's table or its installed objects. A queue without the preset is
// offered the preset's kind, or KIND_SCHEMA if another queue has that.
std::vector<Queue> detect_queues(Connection& connection, const Preset& preset);
std::vector<Queue> detect_queues(Connection& connection);

// The queue in `schema`. Without one: the queue in the preset's default schema, or the only queue.
// Throws std::invalid_argument if there are several candidates.
std::optional<Queue> choose_queue(const std::vector<Queue>& found, const std::string& schema);

// The comment from which detect_queues() reads the revision and the settings.
std::string installation_comment(const Queue& queue);

}  // namespace ql3::cli::presets
