// A source of jobs, a probe of their workers and a clock, for the tests of the survey.
#pragma once

#include <algorithm>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/survey/store.hpp"

namespace ql3::test {

// Times in these tests are seconds of one hour.
inline StartTime start_time(int second) {
  return fmt::format("2026-01-01T00:{:02}:{:02}.000000+00:00", second / 60, second % 60);
}

inline std::string identity_of(const std::string& host) {
  if (host == "wrapped") return R"({"host": "wrapped", "incarnation_state": "running"})";
  return fmt::format(R"({{"host": "{}"}})", host);
}

inline ProbeAnswer answer_of(WorkerState state) {
  ProbeAnswer answer;
  answer.reason = "the reason";
  if (state == WorkerState::alive) answer.verdict = Verdict::running;
  if (state == WorkerState::dead) answer.verdict = Verdict::not_running;
  if (state == WorkerState::elsewhere) answer.host = "another-host";
  return answer;
}

// Waiting takes no real time: the clock jumps to the end of the wait.
class SurveyClock final : public Clock {
 public:
  Time now() const override { return time; }
  void wait(std::unique_lock<std::mutex>&, std::condition_variable&, Time until) override {
    time = std::max(time, until);
  }

  Time time{std::chrono::hours(1)};
};

class FakeSurveyStore final : public SurveyStore {
 public:
  struct Job {
    std::string id;
    std::string host;
    int started = 0;
    Claimable claimable = Claimable::now;
  };

  DatabaseTime read_clock() override {
    const auto now =
        std::chrono::duration_cast<std::chrono::microseconds>(clock.now().time_since_epoch());
    return {now, now, {}};
  }

  SurveyBatch read_workers(const std::string& kind, const SurveyPosition& from) override {
    if (on_read) on_read(kind);
    if (!from.id) ++surveys;
    std::map<std::string, Workload> loads;
    for (const Job& job : batch(kind, from)) {
      Workload& load = loads[identity_of(job.host)];
      const StartTime started = start_time(job.started);
      load.first_started = load.jobs++ == 0 ? started : std::min(load.first_started, started);
      load.last_started = std::max(load.last_started, started);
    }
    SurveyBatch result{{loads.begin(), loads.end()}, {}};
    const std::size_t next = offset(from) + batch_size;
    if (next < jobs[kind].size()) result.next = SurveyPosition{{}, std::to_string(next)};
    return result;
  }

  JobsByWorker read_jobs(const std::string& kind, const SurveyPosition& from,
                         std::span<const std::string> workers) override {
    listed_offsets.push_back(offset(from));
    JobsByWorker result;
    for (const Job& job : batch(kind, from)) {
      const std::string identity = identity_of(job.host);
      if (std::find(workers.begin(), workers.end(), identity) == workers.end()) continue;
      result[identity].push_back(
          {job.id, "lost " + job.id, start_time(job.started), job.claimable});
    }
    return result;
  }

  std::optional<std::vector<SurveyedJob>> read_exited_jobs(const std::string&) override {
    if (!exited) return std::nullopt;
    return std::exchange(*exited, {});
  }

  std::vector<ClaimedTarget> claim_jobs(const ClaimRequest&, const NamedJobs& named,
                                        const ClaimToken&, Clock::Length) override {
    last_claim = named;
    if (on_claim) on_claim();
    return {};
  }

  bool report(const std::string&, const std::string& kind, std::chrono::seconds,
              const WorkerResults& results) override {
    reports[kind].push_back(results);
    return accepts_reports;
  }

  SightingsByName read_sightings(const std::string&, std::span<const std::string>) override {
    return sightings;
  }

  void record_sightings(const std::string&, const SightingsByName& added,
                        std::span<const std::string>) override {
    for (const auto& [name, each] : added) sightings[name] = each;
  }

  SurveyClock clock;
  std::map<std::string, std::vector<Job>> jobs;  // by kind
  std::size_t batch_size = 1000;
  std::optional<std::vector<SurveyedJob>> exited;
  SightingsByName sightings;
  bool accepts_reports = true;
  std::function<void(const std::string& kind)> on_read;
  std::function<void()> on_claim;

  int surveys = 0;
  std::vector<std::size_t> listed_offsets;
  NamedJobs last_claim;
  std::map<std::string, std::vector<WorkerResults>> reports;  // by kind

 private:
  static std::size_t offset(const SurveyPosition& from) {
    return std::stoul(from.id.value_or("0"));
  }

  std::span<const Job> batch(const std::string& kind, const SurveyPosition& from) {
    const std::span<const Job> rest = std::span(jobs[kind]).subspan(offset(from));
    return rest.first(std::min(rest.size(), batch_size));
  }
};

class FakeWorkerProbe final : public WorkerProbe {
 public:
  // The state of the host's jobs that started at `from` or later.
  void set(const std::string& host, WorkerState state, int from = 0) {
    states_[host][unix_time(*start_time(from)).value()] = state;
  }

  std::vector<ProbeAnswer> answers(std::span<const Worker> workers) {
    std::vector<ProbeAnswer> all;
    for (const Worker& worker : workers) {
      const auto later = states_.at(worker.host).upper_bound(worker.started_at.value());
      all.push_back(answer_of(std::prev(later)->second));
    }
    questions += workers.size();
    return all;
  }

  std::string identity() const override { return "fake"; }

  std::vector<ProbeAnswer> check(std::span<const Worker> workers, const WorkerCheck& how) override {
    if (on_check) on_check(how);
    return answers(workers);
  }

  std::shared_ptr<void> subscribe(std::function<void()> listener) override {
    wake = std::move(listener);
    return {};
  }

  std::function<void(const WorkerCheck&)> on_check;
  std::function<void()> wake;
  std::size_t questions = 0;

 private:
  std::map<std::string, std::map<UnixTime, WorkerState>> states_;
};

}  // namespace ql3::test
