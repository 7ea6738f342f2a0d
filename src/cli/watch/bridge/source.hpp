// A source in the queue's database.
#pragma once

#include <string>
#include <vector>

#include "cli/control/registration.hpp"
#include "cli/watch/bridge/remote.hpp"

namespace ql3::cli::watch {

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

}  // namespace ql3::cli::watch
