#include "client/survey/start_times.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/base/text.hpp"
#include "client/worker/answers.hpp"

namespace ql3 {

namespace {

// Covers a time in whole seconds and a slow commit. The probes allow for as much themselves.
constexpr std::chrono::seconds start_time_tolerance{2};
// A worker whose every job is late causes one write in this time.
constexpr std::chrono::seconds lateness_period{10};
// The record that some worker of the kind was saved by the audit, and how long that matters.
constexpr char source_lateness_name[] = "late";
constexpr std::chrono::days source_lateness_age_max{1};

// A job whose start time precedes `until` may have started up to `lag` later than that time.
struct Lateness {
  UnixTime lag{};
  UnixTime until{};
  // Taken over from the source's record. It does not renew that, which could then never expire.
  bool assumed = false;
};

// Leaves out the state of the wrapper, which changes while a job runs.
std::string lateness_name(const Worker& worker) {
  constexpr std::size_t size_max = 500;
  const std::string& place = worker.pod_uid.empty() ? worker.pod : worker.pod_uid;
  return ascii_text(clean_text(fmt::format("late:{}:{}", worker.pid, place), size_max));
}

Lateness read_lateness(WorkerMemory& memory, const std::string& name) {
  const std::vector<Sighting> stored = memory.sightings(name);
  if (stored.empty()) return {};
  try {
    const auto facts = nlohmann::json::parse(stored.back().facts);
    return {UnixTime(facts.at("lag").get<std::int64_t>()),
            UnixTime(facts.at("until").get<std::int64_t>()), facts.at("assumed").get<bool>()};
  } catch (const nlohmann::json::exception&) {
    return {};
  }
}

void record_lateness(WorkerMemory& memory, const std::string& name, UnixTime lag, UnixTime now,
                     bool assumed = false) {
  const Lateness known = read_lateness(memory, name);
  if (lag <= known.lag && now <= known.until) return;
  lag = std::max<UnixTime>(std::chrono::ceil<std::chrono::seconds>(lag), known.lag);
  const nlohmann::json facts = {
      {"lag", lag.count()}, {"until", (now + lateness_period).count()}, {"assumed", assumed}};
  memory.record(name, {"source", facts.dump()});
}

// With too early a time, a live worker looks like another process with its PID. If that number is
// from a name, the worker then looks as if it had never been seen.
bool depends_on_start(const Worker& worker, const ProbeAnswer& answer) {
  return answer.verdict == Verdict::not_running ||
         (worker.pid_is_from_name && answer.why == Why::identity_unverifiable);
}

}  // namespace

StartTimeAudit::StartTimeAudit(std::string kind, SurveyStore& store, WorkerMemory& memory,
                               std::function<UnixTime()> now)
    : kind_(std::move(kind)), store_(store), memory_(memory), now_(std::move(now)) {}

void StartTimeAudit::begin_survey() {
  current_.clear();
  begun_ = now_();
}

void StartTimeAudit::note_batch(const SurveyPosition& position, const SurveyBatch& batch) {
  if (!earliest_start_) inherit_lateness(batch);
  Workloads suspects;
  std::vector<std::string> identities;
  for (const auto& [identity, load] : batch.workers) {
    current_[identity].add(load);
    const Workload before = previous_load(identity, load);
    if (!is_late(load.first_started, before) && !is_late(load.last_started, before)) continue;
    suspects.emplace(identity, before);
    identities.push_back(identity);
  }
  if (!identities.empty()) {
    for (const auto& [identity, jobs] : store_.read_jobs(kind_, position, identities)) {
      note_late_jobs(identity, jobs, suspects[identity]);
    }
  }
  if (batch.next) return;
  previous_ = std::exchange(current_, {});
  previous_by_name_.reset();
  earliest_start_ = begun_ - start_time_tolerance;
}

// The jobs of the first survey appeared unobserved, as when a deploy restarts the supervisor along
// with the workers. If the source was recently wrong, they are assumed to be as late.
void StartTimeAudit::inherit_lateness(const SurveyBatch& batch) {
  const Lateness source = read_lateness(memory_, source_lateness_name);
  if (source.lag == UnixTime::zero() || begun_ > source.until + source_lateness_age_max) return;
  for (const auto& worker : batch.workers) {
    record_lateness(memory_, lateness_name(worker_of_columns(worker.first)), source.lag, now_(),
                    true);
  }
}

// Whether the job is new, and yet claims to be older than the previous survey.
bool StartTimeAudit::is_late(const StartTime& started, const Workload& before) const {
  if (!earliest_start_ || !started) return false;
  if (before.first_started <= started && started <= before.last_started) return false;
  return unix_time(*started).value_or(UnixTime::max()) < *earliest_start_;
}

Workload StartTimeAudit::previous_load(const std::string& identity, const Workload& load) {
  if (const auto known = previous_.find(identity); known != previous_.end()) return known->second;
  if (!is_late(load.first_started, {})) return {};
  // Old jobs move to a new identity when the state of their wrapper changes.
  if (!previous_by_name_) {
    previous_by_name_.emplace();
    for (const auto& [other, old] : previous_) {
      (*previous_by_name_)[lateness_name(worker_of_columns(other))].add(old);
    }
  }
  return (*previous_by_name_)[lateness_name(worker_of_columns(identity))];
}

void StartTimeAudit::note_late_jobs(const std::string& identity,
                                    const std::vector<SurveyedJob>& jobs, const Workload& before) {
  const UnixTime now = now_();
  UnixTime lag{};
  for (const SurveyedJob& job : jobs) {
    if (!is_late(job.started, before)) continue;
    // A source with a heartbeat or a deadline lists a job only once its lost_at has passed.
    const std::optional<UnixTime> lost_at = unix_time(job.lost_at);
    if (earliest_start_ <= lost_at && lost_at <= now + start_time_tolerance) continue;
    lag = std::max(lag, now - unix_time(job.started.value_or("")).value_or(now));
  }
  const Worker worker = worker_of_columns(identity);
  // No verdict on a worker without a name depends on the time.
  if (lag == UnixTime::zero() || (worker.pod.empty() && worker.pod_uid.empty())) return;
  record_lateness(memory_, lateness_name(worker), lag, now);
}

std::vector<ProbeAnswer> check_with_audited_times(WorkerProbe& probe,
                                                  std::span<const Worker> workers,
                                                  const WorkerCheck& how, UnixTime now) {
  std::vector<ProbeAnswer> answers = probe.check(workers, how);
  std::vector<std::size_t> positions;
  std::vector<Worker> corrected;
  for (std::size_t at = 0; at < workers.size(); ++at) {
    const std::optional<UnixTime>& started = workers[at].started_at;
    if (!started || !depends_on_start(workers[at], answers.at(at))) continue;
    const Lateness late = read_lateness(how.memory, lateness_name(workers[at]));
    if (*started >= late.until) continue;
    positions.push_back(at);
    corrected.push_back(workers[at]);
    corrected.back().started_at = std::min({*started + late.lag, late.until, now});
  }
  if (corrected.empty()) return answers;
  const std::vector<ProbeAnswer> second = probe.check(corrected, how);
  for (std::size_t at = 0; at < positions.size(); ++at) {
    // The process was seen by the corrected time, or still was not.
    if (answers[positions[at]].verdict == Verdict::unknown &&
        second.at(at).verdict != Verdict::running) {
      if (second[at].verdict == Verdict::not_running) answers[positions[at]] = second[at];
      continue;
    }
    // With a host, the answer means that no pod had the name any more when the job appeared.
    const bool no_successor = second.at(at).verdict == Verdict::unknown && !second[at].host.empty();
    if (second[at].verdict == Verdict::not_running || no_successor) continue;
    const Lateness late = read_lateness(how.memory, lateness_name(corrected[at]));
    if (!late.assumed) {
      record_lateness(how.memory, source_lateness_name, late.lag, late.until - lateness_period);
    }
    answers[positions[at]] = unverifiable_worker(
        "the worker is younger than started_at, but not than the job's appearance in the source: "
        "check the time zone of started_at, and that every attempt sets it");
  }
  return answers;
}

}  // namespace ql3
