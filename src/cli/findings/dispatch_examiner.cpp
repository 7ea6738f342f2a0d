#include "cli/findings/dispatch_examiner.hpp"

#include <algorithm>
#include <iterator>

#include "cli/findings/dispatches.hpp"

namespace ql3::cli::findings {

void DispatchExaminer::examine(Connection& control, bool covers_setup, ClosedAttempts* closed,
                               Report& report) {
  DispatchFacts facts = read_dispatch_facts(control);
  if (!facts.is_visible && closed != nullptr) facts.undecided = closed->read_undecided(control);
  examine_dispatches(facts, report);
  if (!facts.is_in_use) return;
  // Without the checks of the setup, only a lost permit is reported.
  readiness_.refresh(control, covers_setup ? ReadyExtent::errors : ReadyExtent::state,
                     !facts.halts.empty());
  if (covers_setup) {
    std::ranges::copy(refusals_.get([&] { return examine_dispatch_refusals(control, readiness_); }),
                      std::back_inserter(report.findings));
    if (!readiness_.fault().empty()) return;  // which those findings have reported
  }
  if (const std::optional<Finding> lost = readiness_.lost_permit(control))
    report.findings.push_back(*lost);
}

}  // namespace ql3::cli::findings
