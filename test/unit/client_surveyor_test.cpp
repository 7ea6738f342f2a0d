// How surveys turn into claims, and what happens when they fail.
#include <chrono>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "client/survey/surveyor.hpp"
#include "client_fakes.hpp"
#include "client_survey_fakes.hpp"

namespace ql3::test {
namespace {

using namespace std::chrono_literals;

struct SurveyorTest : testing::Test {
  using Names = std::vector<std::string>;

  SurveyorTest() {
    options.owner = "me";
    options.interval = 1s;
    options.recheck = 10s;
    options.probe_timeout = 5s;
    probe->set("live", WorkerState::alive);
    probe->set("gone", WorkerState::dead);
    probe->set("unclear", WorkerState::unknown);
  }

  void start(const Names& kinds = {"a"}) {
    surveyor = std::make_unique<Surveyor>(
        options, store, claims, [](const std::string&, const std::string&) { return true; },
        [this](Level, const std::string& text) {
          if (text.find("survey") != std::string::npos) logged.push_back(text);
        },
        store.clock);
    for (const std::string& kind : kinds) confirming = surveyor->add(kind, probe);
  }

  void survey_after(Clock::Length pause) {
    store.clock.time += pause;
    surveyor->survey({});
  }

  NamedJobs claim(int size, const Names& kinds = {},
                  const ClaimToken& token = ClaimToken::random()) {
    surveyor->claim({"me", size, 30s, kinds}, token, 1s);
    return store.last_claim;
  }

  ProbeAnswer confirm(const std::string& host) {
    Target target;
    target.source = fmt::format(R"({{"host": "{}", "started_at": "{}"}})", host, *start_time(0));
    return confirming->judge(target, {{}, 1s});
  }

  Clock::Length time_waited(Clock::Length limit) {
    const Clock::Time before = store.clock.now();
    EXPECT_TRUE(surveyor->wait(before + limit, {}));
    return store.clock.now() - before;
  }

  SurveyOptions options{};
  FakeSurveyStore store;
  FakeStore claims;
  std::shared_ptr<FakeWorkerProbe> probe = std::make_shared<FakeWorkerProbe>();
  Names logged;
  std::unique_ptr<Surveyor> surveyor;
  std::shared_ptr<Probe> confirming;
};

TEST_F(SurveyorTest, ASurveyOnlyNominatesAndTheProbeIsAskedAgainUnderTheClaim) {
  std::vector<bool> confirms;
  probe->on_check = [&](const WorkerCheck& how) { confirms.push_back(how.confirm); };
  store.jobs["a"] = {{"1", "gone"}, {"2", "live"}};
  start();
  survey_after(0s);
  const NamedJobs named = claim(16);
  EXPECT_EQ(named.ids, Names{"1"});
  EXPECT_EQ(named.lost_ats, Names{"lost 1"});
  EXPECT_TRUE(claims.calls("conclude").empty());

  probe->set("gone", WorkerState::alive);
  const ProbeAnswer answer = confirm("gone");
  EXPECT_EQ(answer.verdict, Verdict::running);
  EXPECT_TRUE(answer.watched);
  EXPECT_EQ(confirms, (std::vector{false, true}));
}

TEST_F(SurveyorTest, AConfirmationSeesAnotherSupervisorsSightingAndARecentTime) {
  std::size_t sightings = 0;
  std::chrono::microseconds time{};
  probe->on_check = [&](const WorkerCheck& how) {
    sightings = how.memory.sightings("gone").size();
    time = how.time.value().boot;
  };
  store.jobs["a"] = {{"1", "gone"}};
  start();
  survey_after(0s);
  store.sightings["gone"] = {{"another place", "{}"}};
  store.clock.time += 500ms;
  confirm("gone");
  EXPECT_EQ(sightings, 1U);
  EXPECT_EQ(time, store.clock.now().time_since_epoch());
}

TEST_F(SurveyorTest, AClaimRepeatedAfterALostReplyNamesTheSameJobs) {
  store.jobs["a"] = {{"1", "gone"}, {"2", "gone"}};
  start();
  survey_after(0s);
  const ClaimToken token = ClaimToken::random();
  store.on_claim = [] { throw StoreError(StoreCode::lost_reply, "no reply"); };
  EXPECT_THROW(claim(1, {}, token), StoreError);
  store.on_claim = {};
  EXPECT_EQ(claim(1, {}, token).ids, Names{"1"});
  EXPECT_EQ(claim(1).ids, Names{"2"});
}

TEST_F(SurveyorTest, KindsTakeTurnsAndDeadWorkersComeFirst) {
  store.jobs["a"] = {{"doubt", "unclear"}};
  start({"a", "b"});
  survey_after(0s);
  survey_after(options.recheck);
  store.jobs["a"] = {{"doubt", "unclear"}, {"a1", "gone"}, {"a2", "gone"}, {"a3", "gone"}};
  store.jobs["b"] = {{"b1", "gone"}};
  survey_after(1s);
  EXPECT_EQ(claim(2).ids, (Names{"a1", "a2"}));
  const NamedJobs named = claim(16);
  EXPECT_EQ(named.ids, (Names{"b1", "a3", "doubt"}));
  EXPECT_EQ(named.kinds, (Names{"b", "a", "a"}));
  EXPECT_EQ(named.urgent, 2U);
}

TEST_F(SurveyorTest, KindsWithCustomProbesKeepHalfOfABatch) {
  store.jobs["a"].assign(20, {"same", "gone"});
  start();
  survey_after(0s);
  EXPECT_EQ(claim(8, {"a"}).ids.size(), 8U);
  EXPECT_EQ(claim(8, {"a", "custom"}).ids.size(), 4U);
  EXPECT_EQ(claim(1, {"a", "custom"}).ids.size(), 1U);
}

TEST_F(SurveyorTest, WithoutSurveyedKindsAClaimIsAnOrdinaryOne) {
  start({});
  claim(16);
  EXPECT_EQ(claims.calls("claim").size(), 1U);
}

TEST_F(SurveyorTest, AKindThatCannotBeSurveyedIsClaimedInTurnAndNotReported) {
  store.jobs["a"] = {{"1", "live"}};
  start({"a", "b"});
  survey_after(0s);
  store.on_read = [](const std::string& kind) {
    if (kind == "a") throw StoreError("42703", {"column is missing", "", ""});
  };
  for (int round = 0; round < 4; ++round) survey_after(5s);
  EXPECT_EQ(claim(16).surveyed_kinds, (Names{"a", "b"}));
  for (int round = 0; round < 3; ++round) survey_after(5s);
  EXPECT_EQ(claim(16).surveyed_kinds, Names{"b"});
  EXPECT_EQ(store.reports["a"].size(), 1U);
  EXPECT_EQ(store.reports["b"].size(), 8U);
  ASSERT_EQ(logged.size(), 1U);
  EXPECT_NE(logged[0].find("column is missing"), std::string::npos);

  store.on_read = {};
  survey_after(5s);
  EXPECT_EQ(claim(16).surveyed_kinds, (Names{"a", "b"}));
  EXPECT_EQ(logged.size(), 2U);
}

TEST_F(SurveyorTest, AProbeThatThrowsNominatesAndReportsNothing) {
  store.jobs["a"] = {{"1", "gone"}};
  probe->on_check = [](const WorkerCheck&) { throw std::runtime_error("broken"); };
  start();
  survey_after(0s);
  EXPECT_EQ(claim(16).ids, Names{});
  EXPECT_TRUE(store.reports.empty());
}

TEST_F(SurveyorTest, AnOutageIsNotAFailureOfTheKind) {
  store.on_read = [](const std::string&) { throw StoreError(StoreCode::unreachable, "down"); };
  start();
  for (int round = 0; round < 10; ++round) survey_after(1s);
  EXPECT_EQ(claim(16).surveyed_kinds, Names{"a"});
  EXPECT_EQ(logged, Names{});
}

TEST_F(SurveyorTest, ReportsAChangeAtOnceAndTheSameResultsEveryFiveSeconds) {
  store.jobs["a"] = {{"1", "live"}};
  start();
  for (int second = 0; second <= 5; ++second) survey_after(1s);
  EXPECT_EQ(store.reports["a"].size(), 2U);
  probe->set("live", WorkerState::unknown);
  survey_after(1s);
  EXPECT_EQ(store.reports["a"].back().at(identity_of("live")).state, WorkerState::unknown);
}

TEST_F(SurveyorTest, RepeatsAReportThatWasNotStored) {
  store.jobs["a"] = {{"1", "live"}};
  store.accepts_reports = false;
  start();
  survey_after(0s);
  survey_after(1s);
  EXPECT_EQ(store.reports["a"].size(), 2U);
}

TEST_F(SurveyorTest, StoresSightingsExceptInADryRun) {
  probe->on_check = [](const WorkerCheck& how) { how.memory.record("live", {"here", "{}"}); };
  for (const bool dry_run : {true, false}) {
    options.dry_run = dry_run;
    start();
    survey_after(0s);
    EXPECT_EQ(store.sightings.empty(), dry_run);
  }
}

TEST_F(SurveyorTest, ARunThatEndsByItselfClaimsEveryJobAndLeavesNoReport) {
  options.continuous = false;
  store.jobs["a"] = {{"1", "live"}, {"2", "gone"}};
  start();
  survey_after(0s);
  const NamedJobs named = claim(16);
  EXPECT_EQ(named.ids, Names{"2"});
  EXPECT_EQ(named.surveyed_kinds, Names{});
  EXPECT_TRUE(store.reports.empty());
}

TEST_F(SurveyorTest, SurveysOnceAnIntervalUnlessAnEventComes) {
  start();
  survey_after(0s);
  survey_after(options.interval - 1ms);
  EXPECT_EQ(store.surveys, 1);
  survey_after(1ms);
  EXPECT_EQ(store.surveys, 2);
  probe->wake();
  survey_after(0s);
  EXPECT_EQ(store.surveys, 3);
}

TEST_F(SurveyorTest, ABacklogPostponesTheNextSurveyByFiveSecondsAtMost) {
  store.jobs["a"] = {{"1", "gone"}};
  start();
  survey_after(0s);
  survey_after(5s - 1ms);
  EXPECT_EQ(store.surveys, 1);
  survey_after(1ms);
  EXPECT_EQ(store.surveys, 2);
}

TEST_F(SurveyorTest, ATruncatedSurveyIsContinuedAsSoonAsItsJobsAreClaimed) {
  store.jobs["a"].assign(KindSurvey::candidates_max + 1, {"same", "gone"});
  start();
  survey_after(0s);
  claim(KindSurvey::candidates_max);
  survey_after(0s);
  EXPECT_EQ(store.surveys, 2);
}

TEST_F(SurveyorTest, AnEventShortensTheWaitButKeepsSurveysApart) {
  start();
  survey_after(0s);
  EXPECT_EQ(time_waited(1s), 1s);
  survey_after(0s);
  probe->wake();
  EXPECT_EQ(time_waited(1s), 50ms);
  store.on_read = [this](const std::string&) { store.clock.time += 100ms; };
  survey_after(0s);
  probe->wake();
  EXPECT_EQ(time_waited(1s), 400ms);
}

TEST_F(SurveyorTest, DoesNotWaitBetweenBatchesButDoesAfterAFailedClaim) {
  store.jobs["a"].assign(3, {"same", "gone"});
  start();
  survey_after(0s);
  claim(1);
  EXPECT_EQ(time_waited(1s), 0s);
  store.on_claim = [] { throw StoreError(StoreCode::unreachable, "down"); };
  EXPECT_THROW(claim(1), StoreError);
  EXPECT_EQ(time_waited(1s), 1s);
}

// A survey reads two batches, and takes a second.
struct LargeSurveyTest : SurveyorTest {
  LargeSurveyTest() {
    probe->set("wrapped", WorkerState::alive);
    store.batch_size = 1;
    store.jobs["a"] = {{"1", "wrapped"}, {"2", "wrapped"}};
    store.exited.emplace();
    store.on_read = [this](const std::string&) { store.clock.time += 500ms; };
    start();
  }

  int surveys_after(Clock::Length pause) {
    survey_after(pause);
    return store.surveys;
  }
};

TEST_F(LargeSurveyTest, RestsWhileEveryWorkerIsWrappedButStillFindsAnExit) {
  EXPECT_EQ(surveys_after(0s), 1);
  EXPECT_EQ(surveys_after(2s), 1);
  EXPECT_EQ(surveys_after(1s), 2);
  store.exited = {{"2", "lost 2", {}, Claimable::now}};
  EXPECT_EQ(surveys_after(1s), 2);
  EXPECT_EQ(claim(16).ids, Names{"2"});
  EXPECT_EQ(surveys_after(1s), 3);
}

TEST_F(LargeSurveyTest, DoesNotRestIfOnlyASurveyWouldFindADeath) {
  EXPECT_EQ(surveys_after(0s), 1);
  probe->wake();
  EXPECT_EQ(surveys_after(1s), 2);
  store.exited.reset();
  EXPECT_EQ(surveys_after(1s), 3);
  store.exited.emplace();
  store.jobs["a"].push_back({"3", "live"});
  EXPECT_EQ(surveys_after(1s), 4);
  EXPECT_EQ(surveys_after(1s), 5);
}

TEST_F(LargeSurveyTest, OneSurveyServesAWholeBacklog) {
  store.batch_size = KindSurvey::candidates_max;
  store.jobs["a"].assign(2 * KindSurvey::candidates_max, {"same", "gone"});
  store.jobs["a"].push_back({"last", "gone"});
  store.jobs["a"].push_back({"kept", "live"});
  for (int batch = 0; batch < 2; ++batch) {
    EXPECT_EQ(surveys_after(0s), 1);
    EXPECT_EQ(claim(KindSurvey::candidates_max).urgent, KindSurvey::candidates_max);
  }
  EXPECT_EQ(surveys_after(0s), 1);
  EXPECT_EQ(claim(16).ids, Names{"last"});
  EXPECT_EQ(surveys_after(0s), 2);
}

TEST_F(LargeSurveyTest, DuringABacklogSurveysTakeATenthOfTheTimeButWorkersAreStillChecked) {
  store.jobs["a"] = {{"1", "gone"}, {"2", "live"}};
  EXPECT_EQ(surveys_after(0s), 1);
  probe->set("live", WorkerState::dead);
  EXPECT_EQ(surveys_after(5s), 1);
  EXPECT_EQ(store.reports["a"].back().at(identity_of("live")).state, WorkerState::dead);
  EXPECT_EQ(surveys_after(5s), 2);
}

TEST_F(SurveyorTest, AStopEndsSurveyAndWait) {
  start();
  std::stop_source stop;
  stop.request_stop();
  surveyor->survey(stop.get_token());
  EXPECT_EQ(store.surveys, 0);
  EXPECT_FALSE(surveyor->wait(store.clock.now() + 1s, stop.get_token()));
}

struct SharedConclusionsTest : SurveyorTest {
  SharedConclusionsTest() {
    start();
    surveyor->share_conclusions([this](const Holder&, std::span<const Conclusion> half, auto) {
      shared = half.size();
      return std::vector(half.size(), second_result.value());
    });
  }

  std::vector<Concluded> conclude(std::size_t count, const std::string& kind = "a") {
    shared = 0;
    const std::vector batch(count, Conclusion{{kind, "id", 1}, "not_running", ""});
    return surveyor->conclude_page({"me", ClaimToken("token")}, batch, 1s);
  }

  std::size_t shared = 0;
  std::optional<Concluded> second_result = Concluded::stale;  // empty: the connection throws
};

TEST_F(SharedConclusionsTest, SplitsOnlyLargeBatchesOfSurveyedKindsAndKeepsTheOrder) {
  std::vector expected(32, Concluded::concluded);
  expected.resize(65, Concluded::stale);
  EXPECT_EQ(conclude(65), expected);
  EXPECT_EQ(conclude(65), expected);
  EXPECT_EQ(conclude(63), std::vector(63, Concluded::concluded));
  EXPECT_EQ(conclude(65, "custom"), std::vector(65, Concluded::concluded));
}

TEST_F(SharedConclusionsTest, ALockWaitOrAnErrorEndsSplittingForAMinute) {
  second_result = Concluded::later;
  conclude(64);
  store.clock.time += 1min - 1ms;
  conclude(64);
  EXPECT_EQ(shared, 0U);
  store.clock.time += 1ms;
  second_result.reset();
  EXPECT_THROW(conclude(64), std::bad_optional_access);
  conclude(64);
  EXPECT_EQ(shared, 0U);
}

}  // namespace
}  // namespace ql3::test
