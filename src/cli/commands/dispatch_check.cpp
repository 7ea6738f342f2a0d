#include "cli/commands/dispatch_check.hpp"

#include <csignal>
#include <optional>
#include <string>
#include <thread>
#include <vector>

#include <fmt/format.h>
#include <sys/wait.h>

#include "cli/base/log.hpp"
#include "client/base/retry.hpp"

namespace ql3::cli {

namespace {

// The call is idempotent, so it is repeated. Returns the item's state, or throws the last
// StoreError.
std::string record_finding(const DispatchCheck& check, Connection& database) {
  const Clock::Time until = boot_clock().now() + check.deadline;
  const std::vector<Parameter> key{check.request.request_uid, check.request.item};
  for (Backoff backoff;;) {
    try {
      const Result state = database.query("SELECT ql3.ql3_dispatch_found($1::text, $2::text)", key,
                                          DispatchOptions().answer_limit);
      return std::string(state.text(0, 0));
    } catch (const StoreError& error) {
      database.drop();
      const Clock::Time next = boot_clock().now() + backoff.next();
      const bool may_repeat = (error.retryable() || error.in_doubt()) && next < until;
      if (!may_repeat || !sleep_until(boot_clock(), next, check.stop)) throw;
    }
  }
}

// Unlike the action, a check changes nothing, so it is killed at the deadline.
bool finds_effect(const DispatchCheck& check) {
  std::stop_source leave;
  const std::stop_callback on_signal(check.stop, [&leave] { leave.request_stop(); });
  const std::jthread timer([&](const std::stop_token& ended) {
    if (sleep_until(boot_clock(), boot_clock().now() + check.deadline, ended)) leave.request_stop();
  });
  int process = 0;
  const CallResult result = run_program(check.program, {{}, leave.get_token()},
                                        [&process](int started) { process = started; });
  if (result.left) {
    kill(-process, SIGKILL);
    waitpid(process, nullptr, 0);
    log::warn("the check did not end in time, and was killed");
  } else if (result.what != outcome::succeeded) {
    log::warn("the check has found no effect: {}", result.detail);
  }
  return result.what == outcome::succeeded;
}

}  // namespace

void check_unknown_outcome(const DispatchCheck& check, Connection& database,
                           DispatchReport& report) {
  database.drop();
  if (!finds_effect(check)) return;
  try {
    const std::string state = record_finding(check, database);
    const std::optional<outcome> stored = parse_outcome(state);
    if (stored == outcome::succeeded) {
      log::info("the check has found the effect, and the success is recorded");
      report.detail = "it succeeded before, so nothing was run now";
    } else {
      report.detail = fmt::format(
          "the check has found the effect, but the item is {}, so nothing was recorded; give its "
          "request uid to ql3 explain dispatch for the next step",
          state);
    }
    if (is_definite(stored)) {
      report.end = DispatchEnd::concluded;
      report.what = stored;
    }
  } catch (const StoreError& error) {
    // The program comes with the package, and so runs before the extension is updated.
    const bool lacks_function = error.sqlstate() == "42883";
    log::warn("the check has found the effect, but could not record it: {}",
              lacks_function ? "that needs version 1.14.0 of the extension; run ALTER EXTENSION "
                               "ql3 UPDATE"
                             : error.what());
  }
}

}  // namespace ql3::cli
