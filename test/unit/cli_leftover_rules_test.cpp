// The table "Leftover processes" of docs/6-reference/exits.md, row by row.
#include <chrono>
#include <csignal>

#include <gtest/gtest.h>
#include <sys/wait.h>

#include "cli/run/leftover_rules.hpp"

namespace ql3::cli::wrapper {

namespace {

using namespace std::chrono_literals;
using LeftoverFate = LeftoverDecision::Fate;

// The command ends at this time, and any stop signal comes 1 s earlier.
constexpr Clock::Time command_end = Clock::Time() + 1h;

LeftoverFacts ended_by_itself(int wait_status) {
  return {.patience = 1min, .end = {{wait_status, command_end}}};
}

LeftoverFacts ended_by_a_stop_signal() {
  LeftoverFacts facts = ended_by_itself(SIGTERM);
  facts.signalled_at = command_end - 1s;
  return facts;
}

LeftoverFacts with_job(LeftoverFacts facts, bool has_job) {
  facts.has_job = has_job;
  return facts;
}

LeftoverFate fate_after(Milliseconds time, const LeftoverFacts& facts) {
  return decide_about_leftovers(facts, command_end + time).fate;
}

TEST(LeftoverRules, ARunningCommandIsLeftAlone) {
  EXPECT_EQ(fate_after(24h, {.ends_container = true, .signalled_at = command_end}),
            LeftoverFate::stay);
}

TEST(LeftoverRules, TheEndOfTheContainerKills) {
  for (LeftoverFacts facts : {ended_by_itself(0), ended_by_a_stop_signal()}) {
    facts.ends_container = true;
    facts.worker_seen_at = command_end;
    EXPECT_EQ(fate_after(250ms, with_job(facts, false)), LeftoverFate::kill);
  }
}

TEST(LeftoverRules, AStopByQl3Kills) {
  LeftoverFacts facts = with_job(ended_by_itself(0), false);
  facts.grace_end = command_end + 25s;
  EXPECT_EQ(fate_after(0s, facts), LeftoverFate::kill);
  facts.end.reset();
  EXPECT_EQ(fate_after(24s, facts), LeftoverFate::stay);
  EXPECT_EQ(fate_after(25s, facts), LeftoverFate::kill);
}

TEST(LeftoverRules, TheStopTimeoutKillsEvenAWorker) {
  LeftoverFacts facts = with_job(ended_by_a_stop_signal(), true);
  facts.stop_timeout = 30s;
  facts.worker_seen_at = command_end + 28s;
  EXPECT_EQ(fate_after(28s, facts), LeftoverFate::stay);
  EXPECT_EQ(fate_after(29s, facts), LeftoverFate::kill);
  facts.end.reset();
  EXPECT_EQ(fate_after(29s, facts), LeftoverFate::kill);
}

TEST(LeftoverRules, TheWrappersDeathKills) {
  EXPECT_EQ(fate_after(0s, {.is_wrapper_killed = true}), LeftoverFate::kill);
}

TEST(LeftoverRules, AFailureWithoutAStopSignalKills) {
  EXPECT_EQ(fate_after(0s, ended_by_itself(SIGKILL)), LeftoverFate::kill);
  // The wrapper's copy of a stop signal may be on its way.
  for (const int status : {W_EXITCODE(1, 0), SIGTERM}) {
    EXPECT_EQ(fate_after(249ms, ended_by_itself(status)), LeftoverFate::stay);
    EXPECT_EQ(fate_after(250ms, with_job(ended_by_itself(status), false)), LeftoverFate::kill);
  }
}

TEST(LeftoverRules, APossibleWorkerIsWatchedUntilItHasBeenIdleForAMinute) {
  LeftoverFacts facts = ended_by_a_stop_signal();
  facts.is_doomed = true;
  facts.worker_seen_at = command_end + 1h;
  EXPECT_EQ(fate_after(1h, with_job(facts, true)), LeftoverFate::stay);
  EXPECT_EQ(fate_after(1h + 59s, with_job(facts, false)), LeftoverFate::stay);
  EXPECT_EQ(fate_after(1h + 60s, with_job(facts, false)), LeftoverFate::leave);
}

TEST(LeftoverRules, WithoutAJobTheyRunOn) {
  for (LeftoverFacts facts : {ended_by_itself(0), ended_by_a_stop_signal()}) {
    facts.stop_timeout = 30s;
    facts.is_doomed = true;
    EXPECT_EQ(fate_after(500ms, with_job(facts, false)), LeftoverFate::leave);
  }
}

TEST(LeftoverRules, StatusZeroDuringAJobKills) {
  EXPECT_EQ(fate_after(500ms, with_job(ended_by_itself(0), true)), LeftoverFate::kill);
}

TEST(LeftoverRules, TheyAreKilledBeforeThePlatformDoesIt) {
  LeftoverFacts facts = with_job(ended_by_a_stop_signal(), true);
  facts.stop_timeout = 30s;
  facts.is_doomed = true;
  EXPECT_EQ(fate_after(500ms, facts), LeftoverFate::kill);
}

TEST(LeftoverRules, ElsewhereTheyGetTimeToFinishTheJob) {
  LeftoverFacts facts = with_job(ended_by_a_stop_signal(), true);
  EXPECT_EQ(fate_after(59s, facts), LeftoverFate::stay);
  EXPECT_EQ(fate_after(60s, facts), LeftoverFate::kill);
  facts.stop_timeout = 5min;
  EXPECT_EQ(fate_after(298s, facts), LeftoverFate::stay);
  EXPECT_EQ(fate_after(299s, facts), LeftoverFate::kill);
}

TEST(LeftoverRules, WithoutTheDatabasesAnswerOnlyStatusZeroKills) {
  EXPECT_EQ(fate_after(2499ms, ended_by_itself(0)), LeftoverFate::stay);
  EXPECT_EQ(fate_after(2500ms, ended_by_itself(0)), LeftoverFate::kill);
  LeftoverFacts facts = ended_by_a_stop_signal();
  facts.is_doomed = true;
  EXPECT_EQ(fate_after(24h, facts), LeftoverFate::stay);
}

}  // namespace

}  // namespace ql3::cli::wrapper
