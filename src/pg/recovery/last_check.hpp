// What the history has on the incident of a control row.
#pragma once

#include "pg/recovery/controls.hpp"

namespace ql3::pg {

// The end of a claim in which the job was checked.
struct recorded_check {
  std::string_view note;
  bool found_dead;
  instant at;
  std::optional<instant> waited_at;  // when its last lock wait timed out
  bool was_applied;
};
std::optional<recorded_check> read_last_check(const locked_control& job);

struct recorded_handover {
  std::string_view host;  // of the latest one
  instant since;
};
struct incident_history {
  std::optional<recorded_check> last_check;
  std::optional<recorded_handover> unanswered;  // the handovers that have followed that check
};
incident_history read_incident_history(const locked_control& job);

// Build the evidence JSON that the functions above parse.
Datum handover_evidence(std::string_view host);
Datum with_wait_time(Datum evidence, instant waited_at);

}  // namespace ql3::pg
