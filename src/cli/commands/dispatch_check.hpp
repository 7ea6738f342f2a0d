// ql3 dispatch --check: asks the external system about an unknown outcome. It never causes a call.
#pragma once

#include <stop_token>

#include "client/connection.hpp"
#include "client/dispatch.hpp"
#include "client/dispatch/program.hpp"

namespace ql3::cli {

struct DispatchCheck {
  const DispatchRequest& request;
  ProgramOptions program;
  // For the program, and for recording its finding.
  Milliseconds deadline;
  std::stop_token stop;
};

// `report` says that an earlier attempt's outcome is unknown. If the check's program finds the
// effect, this records the success, and changes the report to what the server has stored.
void check_unknown_outcome(const DispatchCheck& check, Connection& database,
                           DispatchReport& report);

}  // namespace ql3::cli
