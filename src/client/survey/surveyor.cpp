#include "client/survey/surveyor.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "client/base/retry.hpp"
#include "client/store_error.hpp"
#include "client/survey/start_times.hpp"

namespace ql3 {

namespace {

// How often results are reported and sightings are read again while nothing changes.
constexpr Clock::Length survey_sync_period = std::chrono::seconds(5);
// Events bring a survey forward, but a stream of them must not keep the database busy.
constexpr Clock::Length survey_spacing_min = std::chrono::milliseconds(50);
constexpr int survey_spacing_factor = 4;
// Any role can NOTIFY. Beyond a burst, as in a deploy, notifications cause one survey per period.
constexpr Clock::Length notified_survey_period = std::chrono::milliseconds(500);
constexpr int notified_survey_burst = 10;
// After so many failures in a row, the kind's jobs are claimed one batch after another instead.
constexpr int survey_failures_max = 5;
constexpr Clock::Length confirmed_sightings_age_max = std::chrono::milliseconds(250);
constexpr Clock::Length database_time_age_max = std::chrono::milliseconds(500);
// Reading many jobs is the main cost of supervision, so they are polled less often. The limit keeps
// recovery within two seconds for deaths that cause no event.
constexpr std::int64_t large_survey_jobs = 5'000;
constexpr Milliseconds large_survey_pause_max{1500};
// A smaller batch is not worth a second commit.
constexpr std::size_t split_batch_min = 64;
constexpr Clock::Length split_pause = std::chrono::minutes(1);

}  // namespace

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
  Clock::Time next_report;
  WorkerResults reported;
  std::shared_ptr<void> subscription;
};

class Surveyor::ConfirmingProbe final : public Probe {
 public:
  ConfirmingProbe(Surveyor& surveyor, Watched& kind) : surveyor_(surveyor), kind_(kind) {}

  std::string identity() const override { return kind_.probe->identity(); }

  ProbeAnswer judge(const Target& target, const ProbeCall& call) override {
    return confirm({&target, 1}, call.stop, call.timeout).at(0);
  }

  bool judge_page(std::span<const Target> page, const PageCall& call) override {
    std::vector<ProbeAnswer> answers = confirm(page, call.stop, call.timeout);
    for (std::size_t at = 0; at < page.size(); ++at) call.answer(at, std::move(answers.at(at)));
    return true;
  }

 private:
  std::vector<ProbeAnswer> confirm(std::span<const Target> page, std::stop_token stop,
                                   Clock::Length timeout) {
    // Another supervisor may have seen a worker alive that looks dead from here.
    kind_.memory.reload(confirmed_sightings_age_max);
    std::vector<Worker> workers;
    for (const Target& target : page) workers.push_back(worker_of(target));
    std::vector<ProbeAnswer> answers =
        surveyor_.check_workers(kind_, workers, true, std::move(stop), timeout);
    for (ProbeAnswer& answer : answers) answer.watched = true;
    return answers;
  }

  Surveyor& surveyor_;
  Watched& kind_;
};

Surveyor::Surveyor(SurveyOptions options, SurveyStore& store, ClaimStore& claims,
                   PresenceQuery presence, Tell listener, Clock& clock)
    : options_(std::move(options)),
      store_(store),
      claims_(claims),
      presence_(std::move(presence)),
      listener_(std::move(listener)),
      clock_(clock) {}

Surveyor::~Surveyor() = default;

std::shared_ptr<Probe> Surveyor::add(const std::string& kind, std::shared_ptr<WorkerProbe> probe) {
  Watched& watched = kinds_.emplace_back(*this, kind, std::move(probe));
  if (options_.continuous) {
    watched.subscription = watched.probe->subscribe([this] {
      const std::lock_guard lock(mutex_);
      woken_ = true;
      interrupt_wait();
    });
  }
  return std::make_shared<ConfirmingProbe>(*this, watched);
}

void Surveyor::suspend(const std::set<std::string>& kinds) {
  for (Watched& kind : kinds_) {
    kind.suspended = kinds.contains(kind.name);
    if (!kind.suspended) continue;
    kind.candidates = {};
    kind.failures = 0;
  }
}

DatabaseTime Surveyor::database_time() {
  std::unique_lock lock(mutex_);
  if (time_ && clock_.now().time_since_epoch() - time_->boot < database_time_age_max) return *time_;
  lock.unlock();
  const DatabaseTime read = store_.read_clock();
  lock.lock();
  time_ = read;
  return read;
}

UnixTime Surveyor::database_now() {
  const DatabaseTime time = database_time();
  return time.database + std::chrono::duration_cast<UnixTime>(clock_.now().time_since_epoch()) -
         time.boot;
}

std::vector<ProbeAnswer> Surveyor::check_workers(Watched& kind, std::span<const Worker> workers,
                                                 bool confirm, std::stop_token stop,
                                                 Clock::Length timeout) {
  return check_with_audited_times(*kind.probe, workers,
                                  {kind.memory, database_time(), confirm, std::move(stop), timeout},
                                  database_now());
}

bool Surveyor::has_candidates() const {
  return std::any_of(kinds_.begin(), kinds_.end(), [](const Watched& kind) {
    return !kind.candidates.urgent.empty() || !kind.candidates.unverified.empty();
  });
}

void Surveyor::survey(std::stop_token stop) {
  const Clock::Time started = clock_.now();
  const bool urgent = std::any_of(kinds_.begin(), kinds_.end(), [](const Watched& kind) {
    return !kind.candidates.urgent.empty();
  });
  if (urgent && started - std::max(surveyed_, exits_found_) < survey_sync_period) return;
  {
    const std::lock_guard lock(mutex_);
    // Passes follow each other without a pause while there is a backlog of any kind.
    const bool due = woken_ || waited_ || started - surveyed_ >= options_.interval || truncated_;
    if (!due) return;
    woken_ = waited_ = truncated_ = false;
  }
  for (Watched& kind : kinds_) {
    if (stop.stop_requested()) return;
    if (kind.suspended) continue;
    try {
      survey_kind(kind, stop);
      truncated_ |= kind.survey.is_interrupted();
    } catch (const std::exception& error) {
      // The claim that follows reports an outage, and waits for its end.
      const auto* const store = dynamic_cast<const StoreError*>(&error);
      if (store != nullptr && store->retryable() && store->sqlstate().empty()) break;
      note_failure(kind, error);
    }
  }
  surveyed_ = clock_.now();
  survey_length_ = surveyed_ - started;
}

void Surveyor::survey_kind(Watched& kind, std::stop_token stop) {
  kind.counted = false;
  // Before the read, so that no exit falls between the two.
  if (options_.continuous) store_.listen_for_exits();
  if (!kind.survey.is_interrupted()) kind.start_times.begin_survey();
  kind.candidates = kind.survey.run(
      [&](std::span<const Worker> workers) {
        return check_workers(kind, workers, false, stop, options_.probe_timeout);
      },
      clock_.now(), std::bind_front(&StartTimeAudit::note_batch, &kind.start_times));
  if (kind.survey.is_interrupted()) return;
  kind.counted = true;
  if (kind.candidates.urgent.size() >= KindSurvey::candidates_max) truncated_ = true;
  kind.memory.reload(survey_sync_period);
  if (!options_.dry_run) kind.memory.flush();
  if (options_.continuous) report(kind);
  if (std::exchange(kind.failures, 0) >= survey_failures_max) {
    tell(listener_, Level::info, fmt::format("the survey of kind {} works again", kind.name));
  }
}

void Surveyor::report(Watched& kind) {
  WorkerResults results = kind.survey.results(clock_.now());
  if (results == kind.reported && clock_.now() < kind.next_report) return;
  const auto valid_for =
      std::chrono::ceil<std::chrono::seconds>(4 * survey_sync_period + 2 * options_.interval);
  if (!store_.report(options_.owner, kind.name, valid_for, results)) return;
  kind.reported = std::move(results);
  kind.next_report = clock_.now() + survey_sync_period;
}

void Surveyor::note_failure(Watched& kind, const std::exception& error) {
  if (kind.failures == survey_failures_max || ++kind.failures < survey_failures_max) return;
  const auto* const store = dynamic_cast<const StoreError*>(&error);
  const bool has_message = store != nullptr && !store->server().message.empty();
  tell(listener_, Level::warning,
       fmt::format("could not survey kind {}, so each of its jobs is claimed in turn: {}",
                   kind.name, has_message ? store->server().message : error.what()));
}

std::map<std::string, JobCounts> Surveyor::job_counts() const {
  std::map<std::string, JobCounts> counts;
  for (const Watched& kind : kinds_) {
    if (kind.counted && !kind.suspended) counts[kind.name] = kind.survey.job_counts();
  }
  return counts;
}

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

bool Surveyor::find_exited_jobs() {
  bool found = false;
  for (Watched& kind : kinds_) {
    if (kind.suspended) continue;
    try {
      std::deque<SurveyedJob> jobs = kind.survey.exited_jobs();
      found |= !jobs.empty();
      std::ranges::move(jobs, std::back_inserter(kind.candidates.urgent));
    } catch (const StoreError&) {
      break;  // the survey that follows reports it
    }
  }
  if (found) exits_found_ = clock_.now();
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

NamedJobs Surveyor::take_candidates(const ClaimRequest& request) {
  NamedJobs jobs;
  for (const Watched& kind : kinds_) {
    if (options_.continuous && !kind.suspended && kind.failures < survey_failures_max) {
      jobs.surveyed_kinds.push_back(kind.name);
    }
  }
  // Kinds with custom probes keep half of the batch.
  auto room = static_cast<std::size_t>(request.page_size);
  const auto active = std::ranges::count(kinds_, false, &Watched::suspended);
  if (std::ssize(request.kinds) > active) room = (room + 1) / 2;
  const auto take_in_turn = [&](std::deque<SurveyedJob> KindSurvey::Candidates::*which) {
    for (bool more = true; more;) {
      more = false;
      for (Watched& kind : kinds_) {
        std::deque<SurveyedJob>& queue = kind.candidates.*which;
        if (queue.empty() || jobs.ids.size() == room) continue;
        jobs.kinds.push_back(kind.name);
        jobs.ids.push_back(std::move(queue.front().id));
        jobs.lost_ats.push_back(std::move(queue.front().lost_at));
        queue.pop_front();
        more = true;
      }
    }
  };
  take_in_turn(&KindSurvey::Candidates::urgent);
  jobs.urgent = jobs.ids.size();
  take_in_turn(&KindSurvey::Candidates::unverified);
  return jobs;
}

std::vector<ClaimedTarget> Surveyor::claim(const ClaimRequest& request, const ClaimToken& token,
                                           Clock::Length limit) {
  if (kinds_.empty()) return claims_.claim(request, token, limit);
  if (last_token_ != token) {
    last_jobs_ = take_candidates(request);
    last_token_ = token;
    for (const Watched& kind : kinds_) store_.expect_claims(kind.name, kind.candidates.urgent);
  }
  claimed_ = false;
  std::vector<ClaimedTarget> claimed = store_.claim_jobs(request, last_jobs_, token, limit);
  claimed_ = true;
  return claimed;
}

std::vector<Concluded> Surveyor::conclude_page(const Holder& holder,
                                               std::span<const Conclusion> conclusions,
                                               Clock::Length limit) {
  const auto is_surveyed = [this](const Conclusion& job) {
    return std::any_of(kinds_.begin(), kinds_.end(),
                       [&](const Watched& kind) { return kind.name == job.held.kind; });
  };
  if (!second_connection_ || conclusions.size() < split_batch_min ||
      clock_.now() < split_resumes_ ||
      !std::all_of(conclusions.begin(), conclusions.end(), is_surveyed)) {
    return claims_.conclude_page(holder, conclusions, limit);
  }
  // The pause stays after an error or a postponed job: the halves may be waiting for the same rows.
  split_resumes_ = clock_.now() + split_pause;
  std::vector<Concluded> results =
      conclude_in_halves(claims_, second_connection_, holder, conclusions, limit);
  if (std::find(results.begin(), results.end(), Concluded::later) == results.end())
    split_resumes_ = {};
  return results;
}

}  // namespace ql3
