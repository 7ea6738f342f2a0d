// What a setup means for the other tools that work on the queue's database.
#pragma once

#include <string>
#include <vector>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::watch {

// A login that can read every row of the application's tables, but not all of ql3's tables.
struct LostDump {
  std::string role;
  std::string grants;            // the SQL that lets it run pg_dump again
  bool needs_superuser = false;  // some of the tables belong to the extension

  std::string text() const;
  std::string fix() const;
};

// Reads only the system catalogs.
std::vector<LostDump> find_lost_dumps(Connection& queue);

void warn_of_lost_dumps(Connection& queue);

// Logs which workers need ql3 run --schema, and the settings that the schema tools need.
void advise_after_setup(Connection& queue, const std::vector<presets::Queue>& queues);

}  // namespace ql3::cli::watch
