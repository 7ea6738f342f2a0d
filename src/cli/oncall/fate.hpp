// What ql3 would do with a running job. This repeats the rule of queues/common/transition.sql, and
// the scenarios of test/sources/scenarios/fates.py keep the two equal. It only reads, and its
// result is only shown: the transition decides when it runs.
#pragma once

#include <cstdint>
#include <set>

#include "cli/oncall/job_store.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::oncall {

// Why the job's attempt ends.
enum class Ending : std::uint8_t {
  requeue,    // an operator requeues it
  stopped,    // its worker is stopped for it
  bystander,  // its worker is stopped for another job
  release,    // its worker has died, and an operator ends its park
  resume      // its worker has died, and an operator ends the pause of its kind
};

enum class Fate : std::uint8_t { runs_again, fails, cancelled, left, parked, paused, cannot_tell };

// As in JSON.
std::string_view name_of(Fate fate);

struct Prediction {
  std::string kind;
  std::string id;
  Fate fate = Fate::cannot_tell;
  std::string text;           // a clause, such as "it fails, because it has no attempt left"
  bool has_ended = false;     // it is no longer running
  bool awaits_death = false;  // of a worker that is alive, and that the action leaves alone

  bool ends_job() const {
    return !awaits_death && (fate == Fate::fails || fate == Fate::cancelled);
  }
};

// The predictions that an operator has been shown. A question or a form can stay open for long, so
// its action predicts again, and asks again if that has a surprise.
class ShownFates {
 public:
  ShownFates() = default;
  explicit ShownFates(const std::vector<std::string>& keys) : keys_(keys.begin(), keys.end()) {}

  // The jobs that the operator has selected.
  void add(std::span<const Prediction> jobs);
  // A busy worker takes jobs all the time, so only those count that may not run again.
  void add_bystanders(std::span<const Prediction> jobs);
  bool covers(const ShownFates& now) const { return std::ranges::includes(keys_, now.keys_); }
  const std::set<std::string>& keys() const { return keys_; }

 private:
  std::set<std::string> keys_;
};

inline constexpr const char* new_fates_text = "the consequences have changed since they were shown";

// One for each ID, in their order. What cannot be read gives cannot_tell.
std::vector<Prediction> predict_fates(JobStore& store, std::span<const std::string> ids,
                                      Ending ending);

// For the release of these jobs. Each text also says what is known of the job's worker.
std::vector<Prediction> predict_releases(JobStore& store, std::span<const std::string> ids);
// The jobs of dead workers that would not run again once the kind's pause has ended.
std::vector<Prediction> predict_resume(JobStore& store);
// Why a release would not change the job, as a clause. Empty if it would.
std::string obstacle_to_release(JobStore& store, const std::string& id);

// For a job whose store cannot be opened.
Prediction unknown_fate(const std::string& kind, const std::string& id, const StoreError& error);

// What a requeue would do, as a sentence. Empty unless the job is known not to run again.
std::string requeue_warning(JobStore& store, const Job& job);

}  // namespace ql3::cli::oncall
