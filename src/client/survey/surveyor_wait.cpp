// The pause between two surveys, and the events that end it early.
#include <algorithm>
#include <iterator>
#include <utility>

#include "client/base/retry.hpp"
#include "client/store_error.hpp"
#include "client/survey/surveyor_kind.hpp"

namespace ql3 {

namespace {

// Events bring a survey forward, but a stream of them must not keep the database busy.
constexpr Clock::Length survey_spacing_min = std::chrono::milliseconds(50);
constexpr int survey_spacing_factor = 4;
// Any role can NOTIFY. Beyond a burst, as in a deploy, notifications cause one survey per period.
constexpr Clock::Length notified_survey_period = std::chrono::milliseconds(500);
constexpr int notified_survey_burst = 10;
// Reading many jobs is the main cost of supervision, so they are polled less often. The limit keeps
// recovery within two seconds for deaths that cause no event.
constexpr std::int64_t large_survey_jobs = 5'000;
constexpr Milliseconds large_survey_pause_max{1500};

}  // namespace

Clock::Length Surveyor::poll_pause() const {
  const Clock::Length usual = jittered(options_.interval);
  std::int64_t jobs = 0;
  for (const Watched& kind : kinds_) jobs += kind.survey.running_jobs();
  if (jobs < large_survey_jobs) return usual;
  return std::max<Clock::Length>(usual,
                                 std::min(options_.interval * 3 / 2, large_survey_pause_max));
}

// The caller holds the mutex.
void Surveyor::interrupt_wait() {
  stop_listening_.request_stop();
  changed_.notify_all();
}

// Returns when the survey for a notification may begin.
Clock::Time Surveyor::admit_notification() {
  const Clock::Time now = clock_.now();
  const Clock::Time admitted =
      std::clamp(next_notified_survey_, now - notified_survey_burst * notified_survey_period,
                 now + notified_survey_period);
  next_notified_survey_ = admitted + notified_survey_period;
  return admitted;
}

// An exit ends the kind's rest, because the shortcut may miss some of its jobs.
bool Surveyor::take_exited_jobs(Watched& kind) {
  std::deque<SurveyedJob> jobs = kind.survey.exited_jobs();
  if (jobs.empty()) return false;
  std::ranges::move(jobs, std::back_inserter(kind.candidates.urgent));
  kind.rests_until = {};
  exits_found_ = clock_.now();
  return true;
}

bool Surveyor::find_exited_jobs() {
  bool found = false;
  for (Watched& kind : kinds_) {
    if (kind.suspended) continue;
    try {
      found |= take_exited_jobs(kind);
    } catch (const StoreError&) {
      break;  // the survey that follows reports it
    }
  }
  return found;
}

// Returns true if an exit has led to jobs to claim. Otherwise it may bring `until` forward. The
// rest after a long survey must not delay a recovery, so the shortcut stays open during it.
bool Surveyor::await_exit(Clock::Time& until, Clock::Time earliest, const std::stop_token& stop) {
  const bool has_shortcut =
      std::ranges::any_of(kinds_, [](const Watched& kind) { return kind.survey.is_large(); });
  while (store_.await_exit(until, stop)) {
    const Clock::Time admitted = admit_notification();
    until = std::min(until, std::max(earliest, admitted));
    if (!has_shortcut || admitted > clock_.now()) break;
    if (find_exited_jobs()) return true;
  }
  return false;
}

bool Surveyor::wait(Clock::Time until, std::stop_token stop) {
  // A batch is short when another supervisor took some of its jobs; the next one may be free.
  if (std::exchange(claimed_, false) && has_candidates()) return !stop.stop_requested();
  const Clock::Time earliest =
      surveyed_ + std::max(survey_spacing_min, survey_spacing_factor * survey_length_);
  const std::stop_callback on_stop(stop, [this] {
    const std::lock_guard lock(mutex_);
    interrupt_wait();
  });
  std::unique_lock lock(mutex_);
  waited_ = true;
  if (!woken_ && !stop.stop_requested()) {
    stop_listening_ = {};
    const std::stop_token interrupted = stop_listening_.get_token();
    lock.unlock();
    if (await_exit(until, earliest, interrupted)) return !stop.stop_requested();
    lock.lock();
  }
  while (!stop.stop_requested()) {
    const Clock::Time end = woken_ ? std::min(until, earliest) : until;
    if (clock_.now() >= end) return true;
    clock_.wait(lock, changed_, end);
  }
  return false;
}

}  // namespace ql3
