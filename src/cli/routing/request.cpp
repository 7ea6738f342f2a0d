#include "cli/routing/request.hpp"

#include <thread>
#include <utility>

#include "cli/base/command.hpp"
#include "cli/base/log.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

constexpr auto watcher_lookup_limit = std::chrono::seconds(5);

// The schema counts only if its owner holds a profile, because its tables can run code.
bool has_mirrors(Connection& control) {
  try {
    return control
               .query(R"(
        SELECT 1 FROM pg_catalog.pg_namespace AS mirrors, pg_catalog.pg_namespace AS extension
          JOIN pg_catalog.pg_proc AS attach ON attach.pronamespace = extension.oid
         WHERE mirrors.nspname = 'ql3_watch' AND extension.nspname = 'ql3'
           AND attach.proname = 'ql3_attach_source'
           AND pg_catalog.has_function_privilege(mirrors.nspowner, attach.oid, 'EXECUTE')
           AND pg_catalog.current_setting('transaction_read_only') = 'off')",
                      {}, watcher_lookup_limit)
               .rows() > 0;
  } catch (const StoreError&) {
    return false;  // the command reports the error itself
  }
}

template <class Condition>
bool poll_watcher(Clock::Length limit, Condition is_met) {
  const Clock::Time deadline = BootClock::now() + limit;
  while (!is_met()) {
    if (BootClock::now() > deadline) return false;
    std::this_thread::sleep_for(std::chrono::milliseconds(50));
  }
  return true;
}

RequeueConfirmation confirmation_of(std::string_view outcome) {
  if (outcome == "applied") return {"requeued", ""};
  if (outcome == "applied: discarded") return {"discarded", ""};
  if (outcome == "unconfirmed") return {};
  return {"failed",
          "the queue's database did not apply the requeue (" + std::string(outcome) + ")"};
}

}  // namespace

WatcherRequest::WatcherRequest(Connection& control, Parameter kind,
                               const std::vector<std::string>& ids)
    : control_(control), kind_(std::move(kind)) {
  if (!has_mirrors(control)) return;
  const Parameter parameters[] = {kind_, array_parameter(ids)};
  const Result made = control.query(R"(
      WITH made AS (
        INSERT INTO ql3_watch.requests (request, kind, id)
        SELECT pg_catalog.gen_random_uuid(), kind, id FROM ql3_watch.unmirrored_jobs
          LEFT JOIN pg_catalog.unnest($2::text[]) AS id ON pg_catalog.octet_length(id) <= 255
         WHERE kind = coalesce($1, kind) RETURNING request)
      SELECT pg_catalog.array_agg(request) FROM made)",
                                    parameters, act_limit);
  keys_ = made.optional_text(0, 0);
}

bool WatcherRequest::wait(Clock::Length limit) {
  const char* const unserved =
      "SELECT FROM ql3_watch.requests WHERE NOT served AND request = ANY ($1) LIMIT 1";
  return !keys_ || poll_watcher(limit, [&] {
    return control_.query(unserved, {&keys_, 1}, act_limit).rows() == 0;
  });
}

std::map<std::string, RequeueConfirmation> WatcherRequest::confirm_requeues(
    const std::vector<std::string>& ids) {
  std::map<std::string, RequeueConfirmation> results;
  for (const std::string& id : ids)
    results[id] = confirmation_of(keys_ ? "unconfirmed" : "applied");
  if (!keys_ || ids.empty()) return results;
  const Parameter parameters[] = {keys_, array_parameter(ids)};
  try {
    const WatcherRequest send_now(control_, kind_);
    poll_watcher(watcher_response_limit, [&] {
      const Result rows = control_.query(
          "SELECT id, result FROM ql3_watch.requests"
          " WHERE request = ANY ($1) AND id = ANY ($2) AND result IS NOT NULL",
          parameters, act_limit);
      for (int row = 0; row < rows.rows(); ++row) {
        results[std::string(rows.text(row, 0))] = confirmation_of(rows.text(row, 1));
      }
      return std::cmp_greater_equal(rows.rows(), results.size());
    });
  } catch (const StoreError& error) {
    log::warn("could not read the results of \"ql3 watch\": {}", error.what());
  }
  return results;
}

}  // namespace ql3::cli::watch
