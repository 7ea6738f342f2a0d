// The tables in the queue's database in which watchers keep their shared state. This folder lets a
// command find the control database of a queue that "ql3 watch" supervises.
#pragma once

#include <string>
#include <vector>

#include "client/connection.hpp"

namespace ql3::cli::watch {

// The names are quoted for SQL. A kind has only letters, digits and underscores.
struct SourceName {
  std::string kind;
  std::string schema;
  std::string view;        // with its schema
  std::string transition;  // with its schema
  bool is_preset = false;
  std::string registration = {};  // a UUID, which tells queues of the same kind apart
};

// One transaction, which can be repeated.
std::string registration_script(const SourceName& source);

// Only those that the current role has registered: another role's code is never run.
std::vector<SourceName> registered_sources(Connection& queue);

// The last source of a schema takes the shared tables with it.
void unregister_source(Connection& queue, const SourceName& source);

}  // namespace ql3::cli::watch
