// The rounds of the wrapper's renewer, on a clock that the test moves and without a server.
#include <chrono>
#include <optional>
#include <string>
#include <vector>

#include <gtest/gtest.h>

#include "cli/run/renewer.hpp"
#include "client_fakes.hpp"

namespace ql3::cli::wrapper {

namespace {

using namespace std::chrono_literals;

class ScriptedRegistry final : public Registry {
 public:
  ScriptedRegistry(const Launch& launch, ql3::test::FakeClock& clock)
      : Registry(launch), clock_(clock) {}

  std::vector<IncarnationTable> tables() override {
    return {{.name = "ql3_incarnations", .trusted = true}};
  }
  Route enroll(const std::string& /*table*/, const Incarnation& /*incarnation*/) override {
    ++enrollments;
    return route;
  }
  std::vector<Renewal> renew(TableGroup /*tables*/, const RenewalTerms& terms) override {
    clock_.advance(latency);
    if (failure) throw StoreError(*failure, "scripted");
    last_terms = terms;
    return {{.result = result}};
  }
  TaggedSessions sessions() override {
    TaggedSessions found{};
    found.tagged = true;
    found.lasting = has_lasting_session;
    return found;
  }
  bool is_unproxied() override { return !has_proxy; }

  Route route = Route::direct;
  bool has_proxy = false;
  bool has_lasting_session = true;
  Clock::Length latency{};
  std::optional<StoreCode> failure;
  Renewed result = Renewed::yes;
  RenewalTerms last_terms;
  int enrollments = 0;

 private:
  ql3::test::FakeClock& clock_;
};

struct RenewerRig {
  explicit RenewerRig(std::optional<Milliseconds> presume_after = {})
      : launch(launch_with(clock, presume_after)) {
    lease.set_watchdog(false);  // it runs on the kernel's clock
  }

  static Launch launch_with(const Clock& clock, std::optional<Milliseconds> presume_after) {
    Launch made;
    made.clock = &clock;
    made.command = {"worker"};
    made.self.started = clock.now();
    made.lease = 12s;
    made.mode = presume_after ? Mode::presume : Mode::lease;
    made.is_mode_stated = true;
    made.presume_after = presume_after.value_or(0s);
    return made;
  }

  // Returns the pause after the last one.
  Clock::Length run_rounds(int count) {
    Clock::Length pause{};
    for (int round = 0; round < count; ++round) {
      const Clock::Time next = renewer.run_round();
      pause = next - clock.now();
      clock.advance(pause);
    }
    return pause;
  }

  ql3::test::FakeClock clock;
  Launch launch;
  ScriptedRegistry registry{launch, clock};
  Lease lease{launch.watchdog_delay()};
  Renewer renewer{launch, registry, lease};
};

TEST(RenewerRound, ASlowReplyExtendsNeitherTheLeaseNorTheInterval) {
  RenewerRig rig;
  rig.run_rounds(2);
  rig.registry.latency = 1s;
  const Clock::Time sent = rig.clock.now();
  EXPECT_EQ(rig.renewer.run_round(), sent + 2s);
  EXPECT_EQ(rig.lease.state().end, sent + 12s);
}

TEST(RenewerRound, ForgetsOnlyAnUncertainStopSignalThatTheWorkerHasSurvived) {
  RenewerRig rig;
  rig.renewer.note_shutdown(false);
  rig.clock.advance(rig.launch.shutdown_limit(false) - 1s);
  EXPECT_TRUE(rig.renewer.shutdown_until());
  rig.clock.advance(2s);
  EXPECT_FALSE(rig.renewer.shutdown_until());
  rig.renewer.note_shutdown(true);
  rig.renewer.note_shutdown(false);
  rig.clock.advance(24h);
  EXPECT_GT(rig.renewer.shutdown_until(), rig.launch.now());
  rig.clock.advance(2h);
  EXPECT_TRUE(rig.renewer.shutdown_until());
}

TEST(RenewerRound, AnOutageIsRetriedWithGrowingPausesAndIsNoRefusal) {
  RenewerRig rig;
  rig.run_rounds(2);
  const std::optional<Clock::Time> end = rig.lease.state().end;
  rig.registry.failure = StoreCode::shutting_down;
  EXPECT_LE(rig.run_rounds(1), 150ms);
  const Clock::Length longest = rig.run_rounds(20);
  EXPECT_GT(longest, 1s);
  EXPECT_LE(longest, 2s);
  EXPECT_EQ(rig.lease.state().end, end);
  EXPECT_FALSE(rig.lease.state().failure.refused_since);
}

TEST(RenewerRound, AFullServerIsARefusalOnlyAfterTheEndOfTheLease) {
  RenewerRig rig;
  rig.run_rounds(2);
  rig.registry.failure = StoreCode::exhausted;
  rig.run_rounds(3);
  EXPECT_FALSE(rig.lease.state().failure.refused_since);
  rig.run_rounds(20);
  EXPECT_GE(rig.lease.state().failure.refused_since, rig.lease.state().end);
  rig.registry.failure.reset();
  rig.run_rounds(1);
  EXPECT_FALSE(rig.lease.state().failure.refused_since);
}

TEST(RenewerRound, RetriesFitTheWitnessesSeriesOfTestConnections) {
  for (const bool has_proxy : {false, true}) {
    RenewerRig rig(10min);
    rig.registry.has_proxy = has_proxy;
    rig.run_rounds(2);
    rig.registry.failure = StoreCode::exhausted;
    EXPECT_LE(rig.run_rounds(20), has_proxy ? 4s : 2s);
  }
}

TEST(RenewerRound, AnEndedOrForfeitedIncarnationLosesItsWorker) {
  for (const Renewed result : {Renewed::ended, Renewed::forfeited}) {
    RenewerRig rig;
    rig.registry.result = result;
    rig.run_rounds(1);
    EXPECT_TRUE(rig.lease.is_lost());
  }
}

TEST(RenewerRound, AMissingRowIsReplacedOnlyWithinTheLease) {
  RenewerRig rig;
  rig.run_rounds(2);
  rig.registry.result = Renewed::missing;
  rig.run_rounds(1);
  EXPECT_FALSE(rig.lease.is_lost());
  rig.clock.advance(12s);
  rig.run_rounds(1);
  EXPECT_TRUE(rig.lease.is_lost());
  EXPECT_EQ(rig.registry.enrollments, 2);
}

TEST(RenewerRound, OnlyTheEndOfADirectAndLastingSessionIsASign) {
  const auto is_sign = [](Route route, bool has_proxy, bool has_lasting_session) {
    RenewerRig rig(30s);
    rig.launch.presumes_closed = true;
    rig.registry.route = route;
    rig.registry.has_proxy = has_proxy;
    rig.registry.has_lasting_session = has_lasting_session;
    rig.run_rounds(3);
    return rig.registry.last_terms.end_is_sign;
  };
  EXPECT_TRUE(is_sign(Route::direct, false, true));
  EXPECT_FALSE(is_sign(Route::pooled, false, true));
  EXPECT_FALSE(is_sign(Route::direct, true, true));
  EXPECT_FALSE(is_sign(Route::direct, false, false));
}

TEST(RenewerRound, NoEndOfASessionIsASignWithoutPresumeClosed) {
  RenewerRig rig(30s);
  rig.run_rounds(3);
  EXPECT_FALSE(rig.registry.last_terms.end_is_sign);
}

TEST(RenewerRound, ALostConnectionIsReportedOnce) {
  RenewerRig rig(30s);
  rig.run_rounds(2);
  rig.registry.disconnect();
  rig.run_rounds(1);
  EXPECT_TRUE(rig.registry.last_terms.reconnected);
  rig.run_rounds(1);
  EXPECT_FALSE(rig.registry.last_terms.reconnected);
}

}  // namespace

}  // namespace ql3::cli::wrapper
