// Gives each job the one state that every command and metric shows. See docs/3-operate/runbook.md.
#pragma once

#include "pg/operate/control_filter.hpp"
#include "pg/operate/job_batch.hpp"
#include "pg/recovery/controls.hpp"

namespace ql3::pg {

enum class job_state { alive, unchecked, unknown, dead, parked };
inline constexpr std::string_view job_state_names[] = {"alive", "unchecked", "unknown", "dead", "parked"};

constexpr std::string_view name_of(job_state value) noexcept { return job_state_names[static_cast<int>(value)]; }

struct job_check {
  job_state result = job_state::unchecked;
  std::string_view reason = "no supervisor has checked this job";
  std::optional<instant> at;
  bool fresh = false;
  bool was_just_applied = false;               // its transition may have committed since the source was read
  std::optional<instant> handed_over_at = {};  // if its host is overdue; a handover is no check

  bool needs_force() const noexcept { return result == job_state::alive || result == job_state::unchecked; }
};

struct job_status {
  job_state shown;
  std::string_view reason;
  job_check last_check;
  std::int64_t version;
};

// A row of ql3.workers.
struct checked_worker {
  std::string_view name;
  job_check check = {};
  std::optional<instant> alive_after = {};
  std::optional<instant> alive_before = {};
};

bool is_supervised(std::string_view kind);

// Caches the last worker in the current memory context, which it must not outlive.
class job_classifier {
 public:
  explicit job_classifier(std::string_view kind) : kind_(kind), supervised_(is_supervised(kind)) {}

  // Reads all workers of the kind at once, instead of each when it is needed.
  void preload_workers();

  job_status classify(const listed_job& job, const std::optional<locked_control>& control);
  job_status classify(const listed_job& job) { return classify(job, read_control(kind_, job.row.id)); }
  // For counting and filtering many jobs. The version may be missing from the result.
  job_status classify_quickly(const listed_job& job, const control_filter& controls);

 private:
  void load_worker(std::string_view worker);
  job_check surveyed_check(const listed_job& job);
  job_check claimed_check(const locked_control& control) const;

  std::string_view kind_;
  bool supervised_;
  instant clock_ = clock_now();
  checked_worker worker_;
  std::optional<std::span<const checked_worker>> preloaded_;  // sorted by name
};

// Identifies what an operator was shown: this attempt on this worker, parked or not. A control row's version cannot do
// that, because most jobs have no control row and every check changes the version.
std::string_view attempt_key(const listed_job& job, const job_status& status);

}  // namespace ql3::pg
