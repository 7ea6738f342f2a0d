#include "client/survey/surveyor.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/store_error.hpp"
#include "client/survey/surveyor_kind.hpp"

namespace ql3 {

namespace {

// How often results are reported and sightings are read again while nothing changes.
constexpr Clock::Length survey_sync_period = std::chrono::seconds(5);
// After so many failures in a row, the kind's jobs are claimed one batch after another instead.
constexpr int survey_failures_max = 5;
constexpr Clock::Length confirmed_sightings_age_max = std::chrono::milliseconds(250);
constexpr Clock::Length database_time_age_max = std::chrono::milliseconds(500);
// While exit records lead to the jobs of every worker, a long survey is followed by a rest.
constexpr int survey_rest_factor = 3;
constexpr Clock::Length survey_rest_max = std::chrono::seconds(5);
// While its pulse is unchanged, a kind is surveyed once for each --recheck, or less often if that
// takes long.
constexpr int standing_survey_factor = 200;
constexpr Clock::Length standing_survey_max = std::chrono::minutes(1);
// A survey reads every running job, so during a backlog its share of the time must be bounded.
// Otherwise the recovery of a lost fleet takes quadratic time.
constexpr int backlog_survey_factor = 10;
// A smaller batch is not worth a second commit.
constexpr std::size_t split_batch_min = 64;
constexpr Clock::Length split_pause = std::chrono::minutes(1);

// River's and Oban's jobs name their pod, whose end the Kubernetes probe compares with start times
// that only frequent surveys can audit. The pod of a wrapper counts only once its lease has lapsed,
// which changes the pulse.
bool names_no_pod(const WorkerResults& workers) {
  return !workers.empty() && std::ranges::all_of(workers, [](const auto& each) {
    const Worker worker = worker_of_columns(each.first);
    return worker.pod.empty() && worker.pod_uid.empty();
  });
}

}  // namespace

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

std::size_t Surveyor::urgent_candidates() const {
  std::size_t jobs = 0;
  for (const Watched& kind : kinds_) jobs += kind.candidates.urgent.size();
  return jobs;
}

void Surveyor::survey(std::stop_token stop) {
  const Clock::Time started = clock_.now();
  const bool urgent = urgent_candidates() > 0;
  if (urgent && started - std::max(surveyed_, exits_found_) < survey_sync_period) return;
  {
    const std::lock_guard lock(mutex_);
    // Passes follow each other without a pause while there is a backlog of any kind.
    const bool due = woken_ || waited_ || started - surveyed_ >= options_.interval || truncated_;
    if (!due) return;
    if (woken_) {
      for (Watched& kind : kinds_) kind.rests_until = kind.stands_until = {};
    }
    woken_ = waited_ = truncated_ = false;
  }
  std::optional<std::map<std::string, std::string>> pulses;
  for (Watched& kind : kinds_) {
    if (stop.stop_requested()) return;
    if (kind.suspended) continue;
    try {
      // Before any source is read, so that no death falls between the two.
      if (options_.continuous && !pulses) {
        store_.listen_for_exits();
        pulses = store_.read_pulses();
      }
      if (!(pulses && still_stands(kind, *pulses)) && !continue_backlog(kind, stop) && !rest(kind))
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

// Whether the last survey is still right about the kind's workers.
bool Surveyor::still_stands(Watched& kind, const std::map<std::string, std::string>& pulses) {
  const auto found = pulses.find(kind.name);
  const auto pulse = found == pulses.end() ? std::nullopt : std::optional(found->second);
  const bool is_unchanged = std::exchange(kind.pulse, pulse) == pulse && pulse;
  const Clock::Time until = std::exchange(kind.stands_until, {});
  if (!is_unchanged || clock_.now() >= until) {
    // An interrupted survey goes on where it was, and has missed what changed before that place.
    if (kind.survey.is_interrupted()) kind.pulse.reset();
    return false;
  }
  report(kind);
  store_.note_rest(kind.name);
  kind.stands_until = until;
  return true;
}

// Returns false if the kind needs a survey.
bool Surveyor::continue_backlog(Watched& kind, std::stop_token stop) {
  const Clock::Time until = std::exchange(kind.backlog_until, {});
  if (clock_.now() >= until) return false;
  if (kind.candidates.urgent.empty()) kind.candidates.urgent = kind.survey.list_more(clock_.now());
  if (kind.candidates.urgent.empty()) return false;
  truncated_ = true;
  kind.survey.check_workers(worker_check(kind, std::move(stop)), clock_.now());
  if (options_.continuous) report(kind);
  kind.backlog_until = until;
  return true;
}

KindSurvey::Check Surveyor::worker_check(Watched& kind, std::stop_token stop) {
  return [this, &kind, stop = std::move(stop)](std::span<const Worker> workers) {
    return check_workers(kind, workers, false, stop, options_.probe_timeout);
  };
}

// Returns false if the kind needs a survey. The exits are still read, because no notification
// arrives through a pooler.
bool Surveyor::rest(Watched& kind) {
  const Clock::Time until = std::exchange(kind.rests_until, {});
  if (clock_.now() >= until) return false;
  if (take_exited_jobs(kind)) return true;
  if (!kind.survey.is_covered_by_exits()) return false;
  report(kind);
  kind.rests_until = until;
  return true;
}

void Surveyor::survey_kind(Watched& kind, std::stop_token stop) {
  const Clock::Time started = clock_.now();
  kind.counted = false;
  if (!kind.survey.is_interrupted()) kind.start_times.begin_survey();
  kind.candidates =
      kind.survey.run(worker_check(kind, std::move(stop)), clock_.now(),
                      std::bind_front(&StartTimeAudit::note_batch, &kind.start_times));
  if (kind.survey.is_interrupted()) return;
  kind.counted = true;
  if (kind.candidates.urgent.size() >= KindSurvey::candidates_max) truncated_ = true;
  if (kind.survey.is_large() && !kind.candidates.urgent.empty()) {
    const Clock::Time now = clock_.now();
    kind.backlog_until =
        now + std::min(backlog_survey_factor * (now - started), standing_survey_max);
  }
  kind.memory.reload(kind.survey.running_jobs() > 0 ? survey_sync_period : standing_survey_max);
  if (!options_.dry_run) kind.memory.flush();
  if (options_.continuous) report(kind);
  if (options_.continuous && kind.survey.is_covered_by_exits()) {
    const Clock::Time now = clock_.now();
    kind.rests_until = now + std::min(survey_rest_factor * (now - started), survey_rest_max);
  }
  if (kind.survey.has_only_wrappers() &&
      (kind.probe->identity().starts_with("process:") || names_no_pod(kind.reported))) {
    const Clock::Length length = standing_survey_factor * (clock_.now() - started);
    kind.stands_until =
        started + std::max<Clock::Length>(options_.recheck, std::min(length, standing_survey_max));
  }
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
  // Each kind in a batch costs several statements, so one fills as much of it as it can, and is not
  // split without need. The kinds take turns at being first.
  std::vector<Watched*> order;
  for (Watched& kind : kinds_) {
    if (!kind.candidates.urgent.empty() || !kind.candidates.unverified.empty())
      order.push_back(&kind);
  }
  if (order.empty()) return jobs;
  const auto first = static_cast<std::ptrdiff_t>(batches_++ % order.size());
  std::rotate(order.begin(), order.begin() + first, order.end());
  const auto take_in_turn = [&](std::deque<SurveyedJob> KindSurvey::Candidates::*which) {
    for (Watched* kind : order) {
      auto& queue = kind->candidates.*which;
      const bool fits_next_batch = queue.size() <= room && queue.size() > room - jobs.ids.size();
      if (fits_next_batch && options_.continuous) continue;
      for (; !queue.empty() && jobs.ids.size() < room; queue.pop_front()) {
        jobs.kinds.push_back(kind->name);
        jobs.ids.push_back(std::move(queue.front().id));
        jobs.lost_ats.push_back(std::move(queue.front().lost_at));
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
