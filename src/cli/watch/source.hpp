// A source in the queue's database, and the tables in which watchers keep their shared state.
#pragma once

#include <string>
#include <vector>

#include "cli/watch/remote.hpp"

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

struct Source : SourceName {
  std::string id_type;
  std::vector<std::string> columns;  // beyond the required five
  bool has_start_time = false;       // started_at is a timestamptz

  bool has(const std::string& column) const;
  // A query with a row per worker: its key `worker`, exactly as ql3_survey builds it, and these
  // aggregates of the columns id, lost_at and started.
  std::string by_worker(const std::string& aggregates) const;
  // A query with the mirror rows of the jobs `s` that meet the condition.
  std::string jobs_where(const std::string& condition) const;
};

// Finds a view and function of the user's own through the session's search path.
SourceName resolve_source(Connection& queue, const std::string& kind, const std::string& view,
                          const std::string& transition);

// Reads the view's columns. Throws std::invalid_argument if it cannot be a source.
Source describe_source(Remote& queue, const SourceName& name);

// One transaction, which can be repeated.
std::string registration_script(const SourceName& source);

// Only those that the current role has registered: another role's code is never run.
std::vector<SourceName> registered_sources(Connection& queue);

// The last source of a schema takes the shared tables with it.
void unregister_source(Connection& queue, const SourceName& source);

}  // namespace ql3::cli::watch
