// Finding the job that crashes its supervisors. An expired claim of a batch does not tell which job was at fault, so a
// job whose claims keep expiring is handed out alone. Only the expiry of such a claim can park it.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

// untried: the job has only been in batches that expired. tried: a claim of this job alone has expired too.
enum class suspicion { none, untried, tried };

struct expiry_result {
  std::int32_t failure_count;
  suspicion suspected;
  std::optional<std::string_view> reason_to_park;
};

// Records the claim in ql3.judgements as `expired`, and decides what follows from it.
// REQUIRES: the row is locked, claimed, and its claim is over.
expiry_result record_expiry(const locked_control& of, std::optional<std::int32_t> max_failures);

void define_vanished_settings();

}  // namespace ql3::pg
