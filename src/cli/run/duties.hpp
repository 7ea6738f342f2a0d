// What a wrapper does after each renewal: it takes stop requests, checks on the other wrappers, and
// cleans up and recovers jobs after them. These are separate statements, so that their errors
// cannot undo a renewal.
#pragma once

#include <optional>

#include "cli/run/entry_test.hpp"
#include "cli/run/launch.hpp"
#include "cli/run/lease.hpp"
#include "cli/run/recovery.hpp"
#include "cli/run/registrations.hpp"
#include "cli/run/registry.hpp"
#include "cli/run/round_warnings.hpp"
#include "cli/run/tag_check.hpp"

namespace ql3::cli::wrapper {

class Duties {
 public:
  Duties(const Launch& launch, Registry& registry, Lease& lease, Registrations& tables,
         TagCheck& tag_check, RoundWarnings& warnings)
      : launch_(launch),
        registry_(registry),
        lease_(lease),
        tables_(tables),
        tag_check_(tag_check),
        warnings_(warnings) {}

  void run(bool is_pooled);
  // When another wrapper may be presumed dead, if that is before the next usual renewal.
  std::optional<Clock::Time> witness_at() const { return witness_at_; }

 private:
  void take_stops();
  Milliseconds check_idleness(Clock::Time since);
  void witness(bool is_due);
  void follow_up(bool is_pooled);
  void answer_about_leftovers(const std::vector<IncarnationTable>& tables);
  bool clean_up(Registration& registration);

  const Launch& launch_;
  Registry& registry_;
  Lease& lease_;
  Registrations& tables_;
  TagCheck& tag_check_;
  RoundWarnings& warnings_;
  EntryTest entry_test_{launch_, registry_, tables_, warnings_};
  Recovery recovery_{launch_, registry_, tables_, warnings_};
  bool is_stopping_ = false;
  // For --restart-stalled; see queues/common/stalls.sql.
  std::optional<Clock::Time> idle_since_;  // set while the worker is a suspect
  std::optional<Clock::Time> restarted_at_;
  std::optional<Clock::Time> asked_at_;  // about the leftovers
  std::optional<Clock::Time> witness_at_;
};

}  // namespace ql3::cli::wrapper
