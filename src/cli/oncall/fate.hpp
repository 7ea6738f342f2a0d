// What ql3 would do with a running job. This repeats the rule of queues/common/transition.sql, and
// the scenarios of test/sources/scenarios/fates.py keep the two equal. It only reads, and its
// result is only shown: the transition decides when it runs.
#pragma once

#include <cstdint>

#include "cli/oncall/job_store.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::oncall {

// Why the job's attempt ends.
enum class Ending : std::uint8_t {
  requeue,   // an operator requeues it
  stopped,   // its worker is stopped for it
  bystander  // its worker is stopped for another job
};

enum class Fate : std::uint8_t { runs_again, fails, cancelled, left, parked, paused, cannot_tell };

// As in JSON.
std::string_view name_of(Fate fate);

struct Prediction {
  std::string kind;
  std::string id;
  Fate fate = Fate::cannot_tell;
  std::string text;  // a clause, such as "it fails, because it has no attempt left"
};

// One for each ID, in their order. What cannot be read gives cannot_tell.
std::vector<Prediction> predict_fates(JobStore& store, std::span<const std::string> ids,
                                      Ending ending);

// For a job whose store cannot be opened.
Prediction unknown_fate(const std::string& kind, const std::string& id, const StoreError& error);

// What a requeue would do, as a sentence. Empty unless the job is known not to run again.
std::string requeue_warning(JobStore& store, const Job& job);

}  // namespace ql3::cli::oncall
