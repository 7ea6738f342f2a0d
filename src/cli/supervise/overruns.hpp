// Applies --max-runtime and --restart-stalled, and prunes a preset's records. The limits and
// their rules are in the database (queues/common/upkeep.sql, stops.sql and stalls.sql).
#pragma once

#include <functional>
#include <map>
#include <stop_token>
#include <string>
#include <utility>

#include "client/clock.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

// Whether a backlog of records may have caused this error of a pass. Only the check removes one.
bool may_need_pruning(const StoreError& error);

class OverrunCheck {
 public:
  // Requests a stop if one is due, and returns the JSON text of the reply, if there is one.
  using StopOverdue = std::function<std::string(const std::string& kind)>;

  OverrunCheck(StopOverdue stop_overdue, Clock::Length interval)
      : stop_overdue_(std::move(stop_overdue)), interval_(interval) {}

  // A failure is logged, and never holds up recovery. A check briefly yields to a backlog of
  // requeues. Returns false if the server is unreachable, so that no other kind waits for it.
  bool run_if_due(const std::string& kind, bool has_backlog, const std::stop_token& stop);

 private:
  struct KindState {
    Clock::Time due;
    std::string failure;
  };

  StopOverdue stop_overdue_;
  Clock::Length interval_;
  std::map<std::string, KindState> kinds_;
};

}  // namespace ql3::cli
