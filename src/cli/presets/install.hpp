// Installs and removes a preset's objects in the queue's database. With RunAs::session, nothing
// here needs the extension. registration.hpp turns an installed preset into a source.
#pragma once

#include <chrono>
#include <string_view>

#include "cli/presets/queue.hpp"
#include "cli/presets/script.hpp"
#include "client/connection.hpp"
#include "client/duration.hpp"

namespace ql3::cli::presets {

struct LockLimits {
  Milliseconds wait = std::chrono::minutes(10);  // of all tries together
  Milliseconds hold{800};                        // for which one try may block the table's writers
};

// For RunAs::session. Throws std::invalid_argument, which names the role.
void require_owner_login(Connection& connection, const Queue& queue);
bool is_owner_login(Connection& connection, const Queue& queue);

// Whether nothing has changed since install(). That is never so in a restored dump.
bool is_current(Connection& connection, const Queue& queue);

// Checks the queue's release, builds the index, and creates or upgrades the other objects, unless
// they are current. Retries while the table is locked. Can be rerun after any interruption.
void install(const ConnectionOptions& database, const Queue& queue, RunAs run_as,
             const LockLimits& limits);

// Removes every revision's objects. `first` is as in remove_script().
void uninstall(Connection& connection, const Queue& queue, const LockLimits& limits,
               std::string_view first = {});

}  // namespace ql3::cli::presets
