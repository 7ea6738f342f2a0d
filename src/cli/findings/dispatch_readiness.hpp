// What ql3_ready says of dispatch. The whole call costs the server about 70 ms, so a screen or a
// reporter makes it at most once a minute.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/findings/finding.hpp"
#include "cli/base/readiness.hpp"
#include "client/clock.hpp"

namespace ql3::cli::findings {

class DispatchReadiness {
 public:
  // `shows_halt` is whether the view ql3.dispatch_halted has a row. This and lost_permit() throw
  // StoreError if the connection fails.
  void refresh(Connection& control, ReadyExtent extent, bool shows_halt);

  // Why the call has failed, or an empty string.
  const std::string& fault() const { return fault_; }
  // The failed checks, except that of a halt.
  const std::vector<ReadyCheck>& obstacles() const { return obstacles_; }
  // The warning about privileges that other roles lack.
  const std::optional<ReadyCheck>& other_grants() const { return other_grants_; }
  // The view shows the halt for a lost permit only after the next claim.
  std::optional<Finding> lost_permit(Connection& control) const;

 private:
  void ask(Connection& control, ReadyExtent extent);

  Clock::Time expires_;
  std::string fault_;
  std::vector<ReadyCheck> obstacles_;
  std::optional<ReadyCheck> other_grants_;
  std::optional<ReadyCheck> halt_;
  std::string halted_installation_;
};

}  // namespace ql3::cli::findings
