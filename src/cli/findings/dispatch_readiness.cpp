#include "cli/findings/dispatch_readiness.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/oncall/query.hpp"
#include "cli/base/remedy.hpp"
#include "client/base/caches.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::findings {

namespace {

constexpr Clock::Length readiness_age_max = std::chrono::minutes(1);

std::string live_installation(Connection& control) {
  return oncall::fetch(control, "SELECT installation FROM ql3.ql3_live_lineage()").at(0)[0];
}

bool continues_after_loss(Connection& control) {
  constexpr const char* query =
      "SELECT pg_catalog.current_setting('ql3.dispatch_after_promotion', true) = 'allow' IS TRUE";
  return oncall::fetch(control, query).at(0).flag(0);
}

// A healthy server can be too slow or too busy for the call, so this is no failure.
Finding unchecked_permits(const std::string& cause) {
  return warning("unreadable", fmt::format("cannot see whether a permit was lost ({})", cause),
                 "run " + printed_command("ready", "--for dispatch"))
      .of("dispatch");
}

}  // namespace

void DispatchReadiness::ask(Connection& control, ReadyExtent extent) {
  fault_.clear();
  obstacles_.clear();
  other_grants_.reset();
  halt_.reset();
  try {
    for (const ReadyCheck& each : ask_ready(control, extent)) {
      if (each.name == "grants" && !each.ok && !each.error) other_grants_ = each;
      if (!each.forbids("dispatch")) continue;
      if (each.name == "dispatch_halt") {
        halted_installation_ = live_installation(control);
        halt_ = each;
      } else {
        obstacles_.push_back(each);
      }
    }
  } catch (const StoreError& error) {
    if (error.sqlstate().empty()) throw;
    fault_ = error.what();
  }
}

void DispatchReadiness::refresh(Connection& control, ReadyExtent extent, bool shows_halt) {
  if (BootClock::now() >= expires_ || discards_caches()) {
    ask(control, extent);
    expires_ = BootClock::now() + readiness_age_max;
  }
  // A claim or a confirmation after the loss renews the installation's ID, and from then on the
  // view is right. So a halt that has ended is not reported for the rest of the minute.
  if (halt_ && (shows_halt || live_installation(control) != halted_installation_)) halt_.reset();
}

std::optional<Finding> DispatchReadiness::lost_permit(Connection& control) const {
  if (!fault_.empty()) return unchecked_permits(fault_);
  if (!halt_) return std::nullopt;
  if (!halt_->awaits_confirmation()) return unchecked_permits(halt_->detail);
  if (continues_after_loss(control)) {
    return warning("lost_permit",
                   "a recent permit has no record, as after pg_resetwal, so actions can run twice; "
                   "dispatch continues, because ql3.dispatch_after_promotion is allow",
                   "check the recent actions with their provider; " +
                       printed_command("ready", "--for dispatch") + " names one of them")
        .of("dispatch");
  }
  Finding finding = failure("lost_permit", halt_->detail, halt_->remedy).of("dispatch");
  finding.title = "Dispatch is halted";
  finding.state = "halted";
  return finding;
}

}  // namespace ql3::cli::findings
