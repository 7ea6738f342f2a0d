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
#include "client/claim_token.hpp"

namespace ql3::cli {

namespace {

// The three clients and ql3 dispatch have the same statements. An attempt that a supervisor has
// closed stays with the operator. So does an item that an operator has released, because the effect
// could belong to either attempt. ql3_explain also knows the releases that are pruned, or beyond
// the first 100 attempts.
constexpr const char* note_checked_attempt = R"(
SELECT (SELECT attempt::text FROM ql3.ql3_dispatch_observe($1, $2) AS open
         WHERE state = 'claimed'
           AND NOT EXISTS (SELECT FROM ql3.ql3_find_dispatches($3)
                            WHERE item = $4 AND state = 'released'
                              AND writer_outcome IN ('failed', 'unknown'))
           AND NOT EXISTS (SELECT FROM ql3.ql3_explain('dispatch', open.attempt::text)
                            WHERE topic = 'released')))";
constexpr const char* claim_checked_attempt = R"(
SELECT id, version::text
  FROM (SELECT) AS one
  LEFT JOIN ql3.ql3_claim_jobs($1, 1, '30 s', $2::uuid, '{dispatch}', NULL,
                               '{dispatch}', ARRAY[$3::text], '{epoch}', urgent => 1) ON true)";
constexpr const char* conclude_checked_attempt = R"(
SELECT ql3.ql3_conclude('dispatch', $1, $2, $3::uuid, $4::bigint, 'succeeded',
                        '{"found_by": "check"}'))";
constexpr const char* give_other_attempt_back =
    "SELECT result FROM ql3.ql3_give_back($1, $2::uuid, '{dispatch}', ARRAY[$3::text], "
    "ARRAY[$4::bigint])";
constexpr const char* read_checked_state =
    "SELECT (SELECT state FROM ql3.ql3_dispatch_observe($1, $2))";

// Repeats an idempotent statement. Throws its last StoreError.
Result ask_for_check(const DispatchCheck& check, Connection& database, const char* statement,
                     const std::vector<Parameter>& parameters) {
  const Clock::Time until = boot_clock().now() + check.deadline;
  for (Backoff backoff;;) {
    try {
      return database.query(statement, parameters, DispatchOptions().answer_limit);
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

// Returns the state that the server has stored, whether or not the fence has accepted the finding.
std::string record_finding(const DispatchCheck& check, Connection& database,
                           const std::string& noted) {
  const DispatchRequest& request = check.request;
  const std::string token = ClaimToken::random().parameter();
  const Result claim =
      ask_for_check(check, database, claim_checked_attempt, {request.writer, token, noted});
  const std::string claimed(claim.text(0, 0));
  const std::string version(claim.text(0, 1));
  if (claimed == noted) {
    ask_for_check(check, database, conclude_checked_attempt,
                  {noted, request.writer, token, version});
  } else if (!claimed.empty()) {
    // If the attempt is not claimable, the server fills the batch with another one.
    ask_for_check(check, database, give_other_attempt_back,
                  {request.writer, token, claimed, version});
  }
  return std::string(
      ask_for_check(check, database, read_checked_state, {request.request_uid, request.item})
          .text(0, 0));
}

}  // namespace

bool check_unknown_outcome(const DispatchCheck& check, Connection& database,
                           DispatchReport& report) {
  const std::string& uid = check.request.request_uid;
  const std::string& item = check.request.item;
  bool was_run = false;
  try {
    // The attempt is noted first, so that a finding cannot be recorded for a later one.
    const std::string noted(
        ask_for_check(check, database, note_checked_attempt, {uid, item, uid, item}).text(0, 0));
    if (noted.empty()) {
      log::warn(
          "the check was not run, because a supervisor has closed the attempt, or an operator has "
          "released an earlier one");
      return false;
    }
    database.drop();
    was_run = true;
    if (!finds_effect(check)) return true;
    const std::string state = record_finding(check, database, noted);
    const std::optional<outcome> stored = parse_outcome(state);
    if (stored == outcome::succeeded) {
      log::info("the check has found the effect, and the success is recorded");
      report.detail = "it succeeded before, so nothing was run now";
    } else {
      report.detail = fmt::format(
          "the check has found the effect, but the stored state is {}; ql3 explain dispatch {} "
          "shows how to record the success",
          state, noted);
    }
    if (is_definite(stored)) {
      report.end = DispatchEnd::concluded;
      report.what = stored;
    }
  } catch (const StoreError& error) {
    log::warn("the check could not be completed: {}", error.what());
  }
  return was_run;
}

}  // namespace ql3::cli
