// What ql3_claim_jobs adds to a claim: the caller has surveyed some kinds, and names the jobs that need a decision.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

struct named_jobs {
  kind_list surveyed_kinds;
  bounded<std::string_view> kinds;
  bounded<std::string_view> ids;
  bounded<instant> lost_ats;
  std::size_t urgent;  // the first so many have new evidence

  bool surveys(std::string_view kind) const noexcept;
  bool is_urgent(std::string_view kind, std::string_view id) const noexcept;
};

// Reads the five arguments that begin at `first`.
named_jobs read_named_jobs(const arguments& given, int first);

// 22023 for a job of a kind that the claim does not ask for.
void check_named_kinds(const named_jobs& jobs, const per_source<source>& sources);

// Whether the row waits only because its worker was alive, or could not be verified, at the last check.
// Other retries, such as the one after a failed transition, keep their delay.
bool awaits_evidence(const locked_control& row) noexcept;

}  // namespace ql3::pg
