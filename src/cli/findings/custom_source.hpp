// A source that is the application's own view and transition. It has no trigger of ql3's, so only
// the catalog and the supervisor's results tell of it.
#pragma once

#include "cli/findings/finding.hpp"
#include "cli/findings/supervision.hpp"

namespace ql3::cli::findings {

struct CustomSource {
  std::string transition;  // with its schema; empty if the application changes its jobs itself
  std::string fault;       // why a requeue would fail: missing, old, result, owner or denied
  std::string role;        // that must own the transition, or be able to call it
  bool needs_probe = false;
};

// Throws StoreError.
CustomSource read_custom_source(Connection& connection, const std::string& kind,
                                const Supervision& supervision);

std::optional<Finding> find_broken_transition(const std::string& kind, const CustomSource& source);

// `needs_waiting_jobs` says that the user has asked for a check of them.
std::vector<Finding> examine_custom_source(const std::string& kind, const Supervision& supervision,
                                           const oncall::KindCounts* counts,
                                           bool needs_waiting_jobs);

}  // namespace ql3::cli::findings
