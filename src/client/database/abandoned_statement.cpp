#include "client/database/abandoned_statement.hpp"

#include <atomic>
#include <chrono>
#include <memory>
#include <system_error>
#include <thread>

#include <libpq-fe.h>
#include <poll.h>

#include "client/clock.hpp"

namespace ql3 {

namespace {

constexpr std::chrono::seconds cancel_patience{1};
// A request into a partition waits for the kernel's timeout.
constexpr int pending_cancels_max = 16;

std::atomic<bool> cancels_abandoned = false;
std::atomic<bool> commits_locally = false;
std::atomic<int> pending_cancels = 0;

// PQcancel has no time limit, so it gets a thread.
bool start_cancel_request(PGconn* connection) {
  const std::shared_ptr<PGcancel> request(PQgetCancel(connection), PQfreeCancel);
  if (!request || pending_cancels >= pending_cancels_max) return false;
  ++pending_cancels;
  try {
    std::thread([request] {
      char failure[256];
      PQcancel(request.get(), failure, sizeof failure);
      --pending_cancels;
    }).detach();
  } catch (const std::system_error&) {
    --pending_cancels;
    return false;
  }
  return true;
}

}  // namespace

void cancel_abandoned_statements(bool waits_for_standby) {
  cancels_abandoned = true;
  commits_locally = !waits_for_standby;
}

bool commits_wait_for_standby() { return !commits_locally; }

bool cancels_through_pooler(const pg_conn* connection) {
  // PgBouncer announces a random number as the process ID. Those of Linux have at most 22 bits.
  return cancels_abandoned && static_cast<unsigned>(PQbackendPID(connection)) > 1U << 22U;
}

void end_abandoned_statement(pg_conn* connection) {
  if (!cancels_abandoned || !start_cancel_request(connection)) return;
  // A pooler passes the request on only while its client is still connected.
  const Clock::Time until = BootClock::now() + cancel_patience;
  while (BootClock::now() < until && PQconsumeInput(connection) != 0) {
    if (PQisBusy(connection) != 0) {
      pollfd response{PQsocket(connection), POLLIN, 0};
      poll(&response, 1, 50);
    } else if (PGresult* const result = PQgetResult(connection)) {
      PQclear(result);
    } else {
      return;
    }
  }
}

}  // namespace ql3
