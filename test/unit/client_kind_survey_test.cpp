// Which jobs a survey nominates for a claim, and what it reports about their workers.
#include <chrono>
#include <stdexcept>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "client/survey/kind_survey.hpp"
#include "client_survey_fakes.hpp"

namespace ql3::test {
namespace {

using namespace std::chrono_literals;

struct KindSurveyTest : testing::Test {
  using Ids = std::vector<std::string>;
  using enum WorkerState;
  static constexpr Milliseconds recheck = 10s;

  void run_after(Clock::Length pause) {
    store.clock.time += pause;
    store.listed_offsets.clear();
    const KindSurvey::Candidates found =
        survey.run([this](std::span<const Worker> workers) { return probe.answers(workers); },
                   store.clock.now());
    urgent.clear();
    unverified.clear();
    for (const SurveyedJob& job : found.urgent) urgent.push_back(job.id);
    for (const SurveyedJob& job : found.unverified) unverified.push_back(job.id);
  }

  bool listed() const { return !store.listed_offsets.empty(); }
  WorkerResults results() const { return survey.results(store.clock.now()); }
  WorkerResult result(const std::string& host) const { return results().at(identity_of(host)); }

  FakeSurveyStore store;
  FakeWorkerProbe probe;
  std::vector<FakeSurveyStore::Job>& jobs = store.jobs["job"];
  std::vector<Level> logged;
  KindSurvey survey{"job", store, recheck,
                    [this](Level level, const std::string&) { logged.push_back(level); }};
  Ids urgent;
  Ids unverified;
};

TEST_F(KindSurveyTest, ALiveWorkerCostsTwoQuestionsAndNoListing) {
  for (int at = 0; at < 50; ++at) jobs.push_back({std::to_string(at), "w", at});
  store.batch_size = 7;
  probe.set("w", alive);
  run_after(0s);
  EXPECT_EQ(probe.questions, 2U);
  EXPECT_FALSE(listed());
  EXPECT_EQ(result("w").state, alive);
  EXPECT_EQ(survey.running_jobs(), 50);
}

TEST_F(KindSurveyTest, NominatesOnlyTheClaimableJobsOfADeadWorker) {
  jobs = {{"due", "gone"},
          {"live", "w"},
          {"waiting", "gone", 0, Claimable::early},
          {"parked", "gone", 0, Claimable::no}};
  probe.set("gone", dead);
  probe.set("w", alive);
  run_after(0s);
  EXPECT_EQ(urgent, (Ids{"due", "waiting"}));
  EXPECT_EQ(unverified, Ids{});
  EXPECT_EQ(result("gone").state, dead);
}

TEST_F(KindSurveyTest, ListsOnlyTheBatchesThatHoldADeadWorkersJobs) {
  jobs = {{"a", "w"}, {"b", "gone"}, {"c", "w"}, {"d", "gone"}};
  store.batch_size = 1;
  probe.set("gone", dead);
  probe.set("w", alive);
  run_after(0s);
  EXPECT_EQ(store.listed_offsets, (std::vector<std::size_t>{1, 3}));
  EXPECT_EQ(urgent, (Ids{"b", "d"}));
}

// A container that restarts keeps its host name and PID.
TEST_F(KindSurveyTest, AReusedNameLosesOnlyItsPredecessorsJobs) {
  jobs = {{"new", "w", 30}, {"old", "w", 10}, {"newer", "w", 40}, {"older", "w", 5}};
  store.batch_size = 1;
  probe.set("w", dead);
  probe.set("w", alive, 20);
  run_after(0s);
  EXPECT_EQ(urgent, (Ids{"old", "older"}));
  EXPECT_EQ(result("w").state, alive);
  EXPECT_EQ(result("w").alive_after, start_time(10));
  EXPECT_EQ(result("w").alive_before, std::nullopt);
}

TEST_F(KindSurveyTest, TheOldestAndNewestJobMayBeInAnyBatch) {
  jobs = {{"a", "w", 30}, {"old", "w", 10}, {"b", "w", 30},
          {"c", "v", 10}, {"new", "v", 30}, {"d", "v", 10}};
  store.batch_size = 1;
  probe.set("w", dead);
  probe.set("w", alive, 20);
  probe.set("v", alive);
  probe.set("v", dead, 20);
  run_after(0s);
  EXPECT_EQ(urgent, (Ids{"old", "new"}));
}

TEST_F(KindSurveyTest, AnUnverifiableJobIsNeverReportedAliveWithItsNeighbours) {
  jobs = {{"live", "w", 10}, {"doubtful", "w", 30}};
  probe.set("w", alive);
  probe.set("w", unknown, 20);
  for (int round = 0; round < 4; ++round) {
    run_after(0s);
    EXPECT_EQ(result("w").alive_before, start_time(30)) << round;
    EXPECT_EQ(urgent, Ids{});
    EXPECT_EQ(unverified, Ids{});
  }
  EXPECT_FALSE(listed());
  probe.set("w", dead);
  probe.set("w", dead, 20);
  run_after(0s);
  EXPECT_EQ(result("w"), (WorkerResult{dead, "the reason", {}, {}}));
  EXPECT_EQ(urgent, (Ids{"live", "doubtful"}));
}

TEST_F(KindSurveyTest, AnUnverifiableJobIsClaimedLateAndNeverAsUrgent) {
  jobs = {{"due", "w"}, {"waiting", "w", 0, Claimable::early}, {"parked", "w", 0, Claimable::no}};
  probe.set("w", alive);
  run_after(0s);
  probe.set("w", unknown);
  run_after(1h);
  EXPECT_EQ(result("w").state, unknown);
  run_after(recheck - 1ms);
  EXPECT_FALSE(listed());
  run_after(1ms);
  EXPECT_TRUE(listed());
  EXPECT_EQ(unverified, Ids{});
  jobs.push_back({"recent", "w", 50});
  run_after(1s);
  EXPECT_EQ(unverified, Ids{"due"});
  EXPECT_EQ(urgent, Ids{});
}

TEST_F(KindSurveyTest, ShortJobsOfAnUnverifiableWorkerAreNeverListed) {
  probe.set("w", unknown);
  for (int second = 0; second < 30; ++second) {
    jobs = {{std::to_string(second), "w", second}};
    run_after(1s);
    EXPECT_FALSE(listed()) << second;
  }
}

TEST_F(KindSurveyTest, AWorkerThatIsAliveAgainHasItsWaitingJobsCheckedOnce) {
  jobs = {{"waiting", "w", 0, Claimable::early}, {"untouched", "w"}};
  probe.set("w", unknown);
  run_after(0s);
  run_after(recheck);
  probe.set("w", alive);
  run_after(0s);
  EXPECT_EQ(urgent, Ids{"waiting"});
  run_after(recheck);
  EXPECT_FALSE(listed());
}

TEST_F(KindSurveyTest, AnotherHostsWorkerIsLeftToItsSupervisor) {
  jobs = {{"a", "w"}};
  probe.set("w", elsewhere);
  run_after(0s);
  run_after(5s - 1ms);
  EXPECT_TRUE(results().empty());
  run_after(1ms);
  EXPECT_EQ(result("w").state, elsewhere);
  run_after(1h);
  EXPECT_FALSE(listed());
}

TEST_F(KindSurveyTest, ParkedJobsOfADeadWorkerAreListedLessOftenUpToTheRecheck) {
  jobs = {{"parked", "w", 0, Claimable::no}};
  probe.set("w", dead);
  for (int round = 0; round < 12; ++round) {
    run_after(recheck);
    EXPECT_TRUE(listed()) << round;
  }
  run_after(recheck - 1ms);
  EXPECT_FALSE(listed());
  jobs.push_back({"late commit", "w"});
  run_after(0s);
  EXPECT_EQ(urgent, Ids{"late commit"});
}

TEST_F(KindSurveyTest, AnIdleWorkerStaysForAMinuteUnlessItIsDead) {
  jobs = {{"a", "w"}, {"b", "gone"}};
  probe.set("w", alive);
  probe.set("gone", dead);
  run_after(0s);
  jobs.clear();
  probe.questions = 0;
  run_after(1min);
  EXPECT_EQ(results().size(), 1U);
  EXPECT_EQ(result("w").state, alive);
  EXPECT_EQ(survey.running_jobs(), 0);
  EXPECT_EQ(probe.questions, 0U);
  run_after(1ms);
  EXPECT_TRUE(results().empty());
}

TEST_F(KindSurveyTest, ANameThatReturnsDoesNotInheritADeath) {
  jobs = {{"old", "w", 10}};
  probe.set("w", dead);
  run_after(0s);
  jobs = {{"new", "w", 30}};
  probe.set("w", alive, 20);
  run_after(1s);
  EXPECT_EQ(urgent, Ids{});
  EXPECT_EQ(result("w").state, alive);
}

TEST_F(KindSurveyTest, StopsListingAtTheLimitOfCandidates) {
  jobs.assign(KindSurvey::candidates_max + store.batch_size, {"same", "w"});
  probe.set("w", dead);
  run_after(0s);
  EXPECT_EQ(urgent.size(), KindSurvey::candidates_max);
}

TEST_F(KindSurveyTest, LogsEachLossAndReturnOfEvidenceOnce) {
  jobs = {{"a", "w"}};
  for (const WorkerState state : {alive, unknown, unknown, alive, alive, dead}) {
    probe.set("w", state);
    run_after(1s);
  }
  EXPECT_EQ(logged, (std::vector{Level::warning, Level::info}));
}

TEST_F(KindSurveyTest, ReportsReasonsThatEveryEncodingCanStore) {
  jobs = {{"a", "w"}};
  ProbeAnswer answer;
  answer.reason = "caf\xc3\xa9 \xff";
  survey.run([&](std::span<const Worker> workers) { return std::vector(workers.size(), answer); },
             store.clock.now());
  const std::string reason = result("w").reason;
  EXPECT_TRUE(reason.starts_with("caf"));
  for (const char byte : reason) EXPECT_LT(static_cast<unsigned char>(byte), 128);
}

TEST_F(KindSurveyTest, AMissingAnswerFailsTheSurvey) {
  jobs = {{"a", "w"}};
  const auto too_few = [](std::span<const Worker>) { return std::vector{answer_of(dead)}; };
  EXPECT_THROW(survey.run(too_few, store.clock.now()), std::exception);
}

}  // namespace
}  // namespace ql3::test
