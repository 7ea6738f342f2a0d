// What ql3_conclude and ql3_conclude_page share.
#pragma once

#include "pg/recovery/fenced_claim.hpp"
#include "pg/source/sources.hpp"

namespace ql3::pg {

struct evidence_given {
  std::optional<Datum> whole;  // jsonb, as the transition gets it
  std::optional<Datum> kept;   // jsonb, as history keeps it
  std::optional<std::string_view> text;
};
// 22023 when it is too long.
evidence_given read_evidence(Datum document);
// The evidence of a verdict that ql3_settle took. The screens show its key "summary".
evidence_given evidence_from_note(std::string_view note);

// Starts the digest by which the repeat of a conclusion is recognised.
request_bytes conclusion_of(const claim_name& name, std::string_view verdict, const evidence_given& evidence);

// The row of a claim under which a transition ran, as it is now: only the transition itself, calling ql3, can have
// renewed it, or ended it (55000).
locked_control still_held(const claim_name& name);

// The jsonb object {"key": "value"}.
Datum object_with(const char* key, std::string_view value);

}  // namespace ql3::pg
