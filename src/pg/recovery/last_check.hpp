// What the history has on the incident of a control row.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

// The end of a claim in which the job was checked.
struct recorded_check {
  std::int64_t number;  // in the history
  std::string_view note;
  bool found_dead;
  instant at;
  std::optional<instant> waited_at;  // for a job that met a lock: its last vain wait
};
std::optional<recorded_check> read_last_check(const locked_control& job);

struct recorded_handover {
  std::string_view host;  // of the latest one
  instant since;
};
// The handovers that have followed the job's last check.
std::optional<recorded_handover> read_unanswered_handover(const locked_control& job,
                                                          const std::optional<recorded_check>& last);

// The evidence from which those two read.
Datum handover_evidence(std::string_view host);
Datum with_wait_time(Datum evidence, instant waited_at);

}  // namespace ql3::pg
