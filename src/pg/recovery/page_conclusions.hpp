// Running the transitions of several claims in one commit, so that each job succeeds or fails separately.
#pragma once

#include "pg/recovery/claim_end.hpp"
#include "pg/recovery/conclusion.hpp"

namespace ql3::pg {

// What becomes of a claim whose transition could not run.
enum class unconcluded_claims { stay_held, end_as_retries };

struct job_request {
  std::string_view verdict;
  evidence_given evidence;
  std::optional<std::int64_t> delay;  // before a retry
  std::optional<std::string_view> next_owner;
  unsigned char digest[digest_size];  // recognizes a repeated call
};

struct page_request {
  const claim_page_names& page;
  unconcluded_claims unconcluded;
  bool comes_first;           // the call is the first of its transaction
  bounded<job_request> jobs;  // by input position
};

// Concludes the `claims` that are still valid, and returns their results. Both are in key order.
bounded<std::string_view> conclude_all(session& in, const page_request& asked, const bounded<fenced_claim>& claims);

}  // namespace ql3::pg
