// Recovers the jobs of dead workers in the queues that have no supervisor. The database decides
// which jobs those are; see queues/common/recovery.sql.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <string>
#include <vector>

#include "cli/run/launch.hpp"
#include "cli/run/registrations.hpp"
#include "cli/run/registry.hpp"
#include "cli/run/round_warnings.hpp"

namespace ql3::cli::wrapper {

// Why a queue could not be checked, by the name of its table of incarnations.
using CheckFailures = std::map<std::string, std::string>;

// Checks the queues in turns until none has work left, and logs what it has recovered.
// `after_turn` learns whether that queue gets another turn.
using AfterTurn = std::function<void(const std::string& table, bool is_done)>;
CheckFailures recover_jobs(Registry& registry, std::vector<std::string> tables,
                           const AfterTurn& after_turn = {});

// Whether any thread of this process is in recover_jobs().
bool is_recovering();

// Tells "ql3 doctor" of the failures, as far as the database takes that.
void report_failures(Registry& registry, const CheckFailures& failures);

// A check can wait for a lock, a slow transition or this wrapper's own turn as a witness. It
// therefore has a thread and a temporary connection of its own.
class Recovery {
 public:
  Recovery(const Launch& launch, Registry& registry, Registrations& tables, RoundWarnings& warnings)
      : launch_(launch), registry_(registry), tables_(tables), warnings_(warnings) {}

  // Call it after each renewal. `may_have_presumed`: this round may have made a check due.
  void run(bool may_have_presumed);

 private:
  void finish();
  std::vector<std::string> take_turns(bool may_have_presumed);

  const Launch& launch_;
  Registry& registry_;
  Registrations& tables_;
  RoundWarnings& warnings_;
  std::future<CheckFailures> checks_;
  CheckFailures failures_;                      // of the last check of each queue
  std::map<std::string, Clock::Time> resumes_;  // after such a failure
};

}  // namespace ql3::cli::wrapper
