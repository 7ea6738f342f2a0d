// Halts, undecided dispatches by action and cause, and callers that omit the permit.
#pragma once

#include "cli/findings/dispatch_facts.hpp"
#include "cli/findings/finding.hpp"

namespace ql3::cli::findings {

// `role` is an SQL literal.
Finding missing_profile_finding(const std::string& what, const std::string& role, bool is_expected);

// Call it after the queues were examined: a database that uses dispatch needs none, so this
// withdraws that finding unless the database shows signs of jobs.
void examine_dispatches(const DispatchFacts& facts, Report& report);

}  // namespace ql3::cli::findings
