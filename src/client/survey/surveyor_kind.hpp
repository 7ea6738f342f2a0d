// What a Surveyor keeps for one kind. Only its two source files include this.
#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "client/survey/start_times.hpp"
#include "client/survey/stored_memory.hpp"
#include "client/survey/surveyor.hpp"

namespace ql3 {

struct Surveyor::Watched {
  Watched(Surveyor& owner, const std::string& kind, std::shared_ptr<WorkerProbe> worker_probe)
      : name(kind),
        probe(std::move(worker_probe)),
        memory(kind, owner.store_, owner.presence_, owner.clock_),
        start_times(kind, owner.store_, memory, [&owner] { return owner.database_now(); }),
        survey(kind, owner.store_, owner.options_.recheck,
               owner.options_.continuous ? owner.listener_ : Tell()) {}

  const std::string name;
  const std::shared_ptr<WorkerProbe> probe;
  StoredMemory memory;
  StartTimeAudit start_times;
  KindSurvey survey;
  KindSurvey::Candidates candidates;
  bool suspended = false;
  bool counted = false;  // its latest survey was complete
  int failures = 0;
  Clock::Time rests_until;
  Clock::Time backlog_until;  // until then, the last survey serves while it has jobs to claim
  // The pulse before the last survey, and until when that survey stands while it is unchanged.
  std::optional<std::string> pulse;
  Clock::Time stands_until;
  Clock::Time next_report;
  WorkerResults reported;
  std::shared_ptr<void> subscription;
};

}  // namespace ql3
