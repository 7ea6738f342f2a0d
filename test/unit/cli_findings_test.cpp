// The findings about workers, jobs, dispatches and the setup, from plain facts.
#include <gtest/gtest.h>

#include "cli/findings/custom_source.hpp"
#include "cli/findings/deploys.hpp"
#include "cli/findings/dispatches.hpp"
#include "cli/findings/jobs.hpp"
#include "cli/findings/late_workers.hpp"
#include "cli/findings/output.hpp"
#include "cli/findings/setup.hpp"
#include "cli/findings/waiting.hpp"

namespace ql3::cli::findings {
namespace {

using CheckNames = std::vector<std::string>;

CheckNames check_names(const std::vector<Finding>& findings) {
  CheckNames names;
  names.reserve(findings.size());
  for (const Finding& each : findings) names.push_back(name_of(each.severity) + (" " + each.check));
  return names;
}

// One live wrapper, whose worker has a session and has taken a job.
class WorkerFindings : public testing::Test {
 protected:
  static constexpr const char* tag = "ql3:0123456789abcdef";

  WorkerFindings() {
    Wrapper& own = queue.fleet.wrappers.emplace_back();
    own.tag = tag;
    own.role = "app";
    own.is_live = true;
    own.presume_after = 60;
    queue.fleet.takers = {{"app", tag, "", 7, true, "", 0}};
  }

  Wrapper& only_wrapper() { return queue.fleet.wrappers.front(); }
  std::vector<Finding> workers() const { return examine_workers({&queue, 1}, sessions); }
  CheckNames late(LostJob::Fence fence, std::int64_t overdue_for, bool runs_again) const {
    const LostJob job{"17", tag, fence, 20 + overdue_for, overdue_for, runs_again};
    return check_names(examine_late_workers(queue, {&job, 1}, sessions));
  }
  void end_worker() {
    only_wrapper().is_live = false;
    only_wrapper().ended_age = 1;
    sessions.clear();
  }

  SupervisedFleet queue;
  std::vector<Session> sessions = {{7, "app", tag, "", 100, 100}};
};

TEST_F(WorkerFindings, ProtectionStatesItsBasis) {
  EXPECT_EQ(check_names(workers()), CheckNames{"ok protected"});
  EXPECT_TRUE(workers().at(0).text.ends_with("has taken a job under its tag"));
  queue.fleet.takers.clear();
  EXPECT_TRUE(workers().at(0).text.ends_with("only its tag"));
}

TEST_F(WorkerFindings, InserterFailsUntilItIsReplacedByTakers) {
  queue.fleet.inserters = {tag};
  EXPECT_EQ(check_names(workers()), CheckNames{"fail inserted_running"});
  end_worker();
  EXPECT_EQ(check_names(workers()), CheckNames{"warn no_worker"});
  queue.fleet.takers.clear();
  EXPECT_EQ(check_names(workers()), CheckNames{"fail inserted_running"});
}

TEST_F(WorkerFindings, LauncherIsNotProtected) {
  queue.fleet.hands_jobs_on = true;
  EXPECT_EQ(check_names(workers()), CheckNames{"fail jobs_handed_on"});
}

TEST_F(WorkerFindings, OnlyAnOwnTableGetsTheAdviceForRecorders) {
  queue.fleet.wrappers.clear();
  queue.fleet.takers = {{"app", "api", "", 8, false, "", 0}};
  EXPECT_EQ(workers().at(0).fix.find("--worker"), std::string::npos);
  queue.fleet.own_table_kind = "jobs";
  EXPECT_NE(workers().at(0).fix.find("--worker"), std::string::npos);
}

TEST_F(WorkerFindings, LateWorkerFailsWhenOverdueOrBesideASecondRun) {
  using Fence = LostJob::Fence;
  EXPECT_EQ(late(Fence::with_stop, -5, false), CheckNames{});
  EXPECT_EQ(late(Fence::with_stop, -5, true), CheckNames{"fail runs_twice"});
  EXPECT_EQ(late(Fence::with_stop, 5, false), CheckNames{"fail fenced_worker"});
  EXPECT_EQ(late(Fence::none, 5, false), CheckNames{});
  EXPECT_EQ(late(Fence::none, 5, true), CheckNames{"fail runs_twice"});
}

TEST_F(WorkerFindings, LostHostIsLateOnlyIfItsSessionIsUsed) {
  only_wrapper().silent_for = 28;
  EXPECT_EQ(late(LostJob::Fence::with_stop, 5, true), CheckNames{});
  sessions.front().idle_for = 1;
  EXPECT_EQ(late(LostJob::Fence::with_stop, 5, true), CheckNames{"fail fenced_worker"});
}

// That worker has one job, and its wrapper has been silent for 30 s.
class JobFindings : public WorkerFindings {
 protected:
  JobFindings() {
    counts.supervised = true;
    counts.groups = {{"unknown", {tag, "web", true}, "it is silent", 1, "17", 0, 30}};
    group().worker.facts.incarnation = tag;
  }

  oncall::JobGroup& group() { return counts.groups.front(); }
  std::vector<Finding> jobs() const {
    return examine_job_groups({queue.kind, counts, &queue, sessions, {}});
  }

  oncall::KindCounts counts;
};

TEST_F(JobFindings, RecoveryIsOverdueAfterThePromisedTime) {
  Silence& silence = group().worker.facts.silence;
  silence.awaits = Silence::Awaits::presumption;
  silence.after = std::chrono::seconds(60);
  EXPECT_EQ(check_names(jobs()), CheckNames{"warn recovering"});
  group().silent_for = 90;
  EXPECT_EQ(check_names(jobs()), CheckNames{"fail recovery_overdue"});
  group().state = "alive";
  EXPECT_EQ(check_names(jobs()), CheckNames{});
}

TEST_F(JobFindings, NoRequeueIsAdvisedWhileASessionIsUsed) {
  group().worker.facts.silence.awaits = Silence::Awaits::operator_action;
  EXPECT_EQ(check_names(jobs()), CheckNames{"fail unprotected_jobs"});
  EXPECT_TRUE(jobs().at(0).remedy.has_value());
  sessions.front().idle_for = 1;
  EXPECT_FALSE(jobs().at(0).remedy.has_value());
}

CheckNames dispatch_checks(const DispatchFacts& facts, bool has_queue) {
  Report report;
  if (has_queue) {
    report.kinds = {"mail"};
  } else {
    report.findings = {failure("no_queue", "")};
  }
  examine_dispatches(facts, report);
  return check_names(report.findings);
}

TEST(DispatchFindings, OnlyVisibleDispatchesReplaceAQueue) {
  DispatchFacts facts;
  EXPECT_EQ(dispatch_checks(facts, false), (CheckNames{"fail no_queue", "fail unreadable"}));
  facts.is_visible = true;
  EXPECT_EQ(dispatch_checks(facts, false), CheckNames{"fail no_queue"});
  facts.is_in_use = true;
  EXPECT_EQ(dispatch_checks(facts, false), CheckNames{"ok dispatch_only"});
}

TEST(DispatchFindings, FailoverOfAQueueOnlyWarns) {
  DispatchFacts facts;
  facts.is_visible = true;
  facts.halts.emplace_back().reason = "promoted";
  EXPECT_EQ(dispatch_checks(facts, true), CheckNames{"warn halted"});
  facts.halts.front().uuid = "6f1b0c3e-8f0a-4c57-9d55-0d3f1c2b7a10";
  EXPECT_EQ(dispatch_checks(facts, true), CheckNames{"fail halted"});
}

TEST(DispatchFindings, ReleaseIsAdvisedOnlyAfterTheCallerHasReported) {
  for (const std::string cause : {"unclear", "silent", "conflict", "abandoned"}) {
    DispatchFacts facts;
    facts.is_visible = facts.is_in_use = true;
    facts.undecided = {{{"attempt", 20, "key", "mail"}, cause, "unknown", "", false, "", ""}};
    Report report;
    examine_dispatches(facts, report);
    const std::string fix = report.findings.at(0).full_fix("");
    EXPECT_EQ(fix.find("release-dispatch") != std::string::npos, cause == "unclear") << fix;
  }
}

TEST(WaitingFindings, BusyWorkersAreABacklog) {
  inspect::Waiting waiting;
  waiting.is_defined = true;
  waiting.stalled = {{"mail", 3, 600, true}, {"reports", 1, 600, false}};
  EXPECT_EQ(check_names(examine_waiting({}, waiting)),
            (CheckNames{"warn backlog", "fail waiting"}));
}

TEST(FindingOutput, LongFindingHasTwoLines) {
  EXPECT_EQ(with_fix("cause", "command"), "cause: command");
  EXPECT_TRUE(with_fix(std::string(99, 'x'), "command").ends_with("x\n      fix: command"));
}

TEST(SetupFindings, OutdatedPresetWarns) {
  presets::Queue queue;
  queue.preset.revision = 5;
  queue.installed_revision = 4;
  EXPECT_EQ(check_names(examine_preset(queue, {})), CheckNames{"warn preset_outdated"});
  queue.installed_revision = 5;
  EXPECT_TRUE(examine_preset(queue, {}).empty());
}

TEST(SetupFindings, DamageNeedsAttentionUnlessRecoveryContinues) {
  presets::Queue queue;
  queue.installed_revision = queue.preset.revision = 5;
  EXPECT_FALSE(examine_preset(queue, {"an index is missing", true}).at(0).needs_attention());
  const Finding finding = examine_preset(queue, {"a trigger is missing", false}).at(0);
  EXPECT_TRUE(finding.needs_attention());
  EXPECT_EQ(finding.status_name(), "unreadable");
}

TEST(SetupFindings, FewUnmatchedChangesMayBeAnOperators) {
  presets::Queue queue;
  queue.settings.table.emplace();
  EXPECT_TRUE(examine_running_option(queue, 2).empty());
  EXPECT_EQ(check_names(examine_running_option(queue, 3)),
            CheckNames{"fail running_never_matched"});
}

TEST(SetupFindings, AdviceNamesTheMissingProcess) {
  const auto fix = [](RecoveryFacts facts) {
    return examine_recovery("mail", {}, {}, facts).at(0).fix;
  };
  EXPECT_TRUE(fix({}).ends_with("ql3 setup --kind mail"));
  EXPECT_TRUE(fix({.is_in_control = true}).starts_with("start ql3 supervise"));
  EXPECT_TRUE(fix({.needs_watcher = true, .is_in_control = true}).starts_with("start ql3 watch"));
  EXPECT_TRUE(fix({.needs_watcher = true, .has_any_watcher = true}).starts_with("restart"));
}

TEST(SetupFindings, WhatCannotBeSeenIsReportedOnce) {
  oncall::KindCounts counts;
  counts.supervised = true;
  const auto checks = [&](RecoveryFacts facts) {
    return check_names(examine_recovery("mail", counts, {}, facts));
  };
  EXPECT_EQ(checks({}), CheckNames{});
  counts.capped = true;
  EXPECT_EQ(checks({}), CheckNames{"warn jobs_capped"});
  EXPECT_EQ(checks({.is_in_control = true}), CheckNames{});
  counts.unreadable = "permission denied";
  EXPECT_EQ(checks({}), CheckNames{"fail unreadable"});
  counts.paused = "a migration";
  EXPECT_EQ(checks({.is_damaged = true}), CheckNames{"fail paused"});
}

TEST(SetupFindings, CustomSourceIsProtectedOnlyByAVerifyingProbe) {
  Supervision supervision;
  supervision.verdicts.resize(2);
  EXPECT_EQ(check_names(examine_custom_source("mail", supervision, nullptr, false)),
            CheckNames{"ok custom_source"});
  for (WorkerVerdict& verdict : supervision.verdicts) verdict.is_verified = true;
  EXPECT_EQ(check_names(examine_custom_source("mail", supervision, nullptr, true)),
            (CheckNames{"warn custom_source", "ok protected_by_probe"}));
}

TEST(SetupFindings, NotifierOfAnotherDatabaseIsIgnored) {
  std::vector<Session> sessions(1);
  sessions[0].name = std::string(notify_fault_prefix) + "HTTP 404";
  EXPECT_EQ(check_names(examine_notifier({}, sessions)), CheckNames{"fail notify_failed"});
  sessions[0].other_database = "staging";
  EXPECT_TRUE(examine_notifier({}, sessions).empty());
}

TEST(DeployFindings, OnlyAVainRestartFails) {
  const auto found = examine_restarts("river", {{"web-1"}, {"mail"}, {}});
  ASSERT_EQ(check_names(found), (CheckNames{"fail restart_failed", "warn worker_restarted"}));
  EXPECT_EQ(found[0].subject, "mail");
  EXPECT_FALSE(found[0].is_event);
  EXPECT_TRUE(found[1].is_event);
  EXPECT_EQ(check_names(examine_restarts("river", {{}, {}, {"mail"}})),
            CheckNames{"warn worker_stalled"});
  EXPECT_TRUE(examine_deploys("river", 0).empty());
  EXPECT_EQ(check_names(examine_deploys("river", 1)), CheckNames{"warn failed_by_deploy"});
}

}  // namespace
}  // namespace ql3::cli::findings
