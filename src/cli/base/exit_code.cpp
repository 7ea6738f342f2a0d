#include "cli/base/exit_code.hpp"

namespace ql3::cli {

ExitCode exit_code_of(const StoreError& error) noexcept {
  switch (error.code()) {
    case StoreCode::unreachable:
    case StoreCode::lost_reply:
    case StoreCode::read_only:
    case StoreCode::shutting_down:
    case StoreCode::exhausted: return unreachable;
    case StoreCode::not_ready:
    case StoreCode::denied:
    case StoreCode::unknown_kind:
    case StoreCode::not_possible:
    case StoreCode::wrong_transaction: return not_ready;
    case StoreCode::bad_text:
    case StoreCode::invalid: return usage;
    case StoreCode::locked:
    case StoreCode::conflict:
    case StoreCode::cancelled:
    case StoreCode::malformed:
    case StoreCode::failed: return not_converged;
  }
  return not_converged;
}

int exit_code_of(const DispatchReport& report) noexcept {
  switch (report.end) {
    case DispatchEnd::recorded:
      if (report.what == outcome::succeeded) return recorded_success;
      return report.what == outcome::failed ? recorded_failure : unknown;
    case DispatchEnd::concluded:
      // Who repeats a request that failed before has to learn it.
      if (!is_definite(report.what)) return unknown;
      return report.what == outcome::succeeded ? concluded : recorded_failure;
    case DispatchEnd::foreign: return foreign;
    case DispatchEnd::identity_conflict: return identity_conflict;
    case DispatchEnd::halted: return halted;
    case DispatchEnd::not_sent: return not_sent;
    case DispatchEnd::left: return unknown;
    case DispatchEnd::refused: break;
  }
  if (!report.error) return not_ready;
  const int code = exit_code_of(*report.error);
  if (report.error->code() == StoreCode::malformed) return not_ready;
  return code == not_converged ? static_cast<int>(not_sent) : code;
}

}  // namespace ql3::cli
