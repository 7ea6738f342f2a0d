// Decides whether a preset's objects get a schema of their own.
#pragma once

#include <string>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

// Sets `queue.settings.own_schema` for an attach without --objects. Returns the reason if that
// puts the objects in the queue's schema for the first time, or else "".
std::string choose_home(Connection& connection, Queue& queue);

// Whether an attach would create or move a table, which a subscriber then lacks.
bool adds_tables(Connection& connection, const Queue& queue);

// For a first setup whose objects choose_home() has put in the queue's schema. Throws
// StoreError, with the statements that avoid that, if there is such a login as below.
void require_closed_schema(Connection& connection, const Queue& queue);

// Another login that may create objects beside ql3's, or an empty string. Its function with the job
// table's row type would be preferred to one of ql3's that takes any row, and would run as the
// table's owner.
std::string other_creator(Connection& connection, const std::string& schema,
                          const std::string& owner);

}  // namespace ql3::cli::presets
