// Probes that take whole pages, what comes of their answers, and what bounds them.
#include <atomic>
#include <stdexcept>

#include <gtest/gtest.h>

#include "client/pass/quota.hpp"
#include "client/supervisor.hpp"
#include "client_fakes.hpp"

namespace ql3 {
namespace {

using namespace test;
using std::chrono::seconds;

const ProbeAnswer gone{Verdict::not_running, Why::none, "no such pid", R"({"pid":7})"};
const ProbeAnswer alive{Verdict::running, Why::none, {}, {}};

void answer_all(std::span<const Target> page, const PageCall& call) {
  for (std::size_t at = 0; at < page.size(); ++at) call.answer(at, gone);
}

class Pages : public ::testing::Test {
 protected:
  void fill(int count, const std::string& kind = "job") {
    for (int i = 0; i < count; ++i) {
      claims.page.push_back(make_claimed(kind, "t" + std::to_string(i)));
    }
  }
  void probe(FakePageProbe::Judge judge) {
    probes->add("job", std::make_shared<FakePageProbe>(std::move(judge)));
  }
  RecoverySupervisor& made() {
    if (!supervisor) {
      supervisor.emplace(
          options, Stores{claims, renewal, source}, probes,
          [this](Level level, const std::string& text) {
            if (level == Level::warning) warnings += text + "\n";
          },
          clock);
    }
    return *supervisor;
  }
  PassReport pass() { return made().run_pass({drain.get_token(), {}}); }

  // The settled note of each, by id.
  std::map<std::string, std::string> notes() const {
    std::map<std::string, std::string> all;
    for (const Call& call : claims.calls("settle")) all[call.id] = call.note;
    return all;
  }

  SupervisorOptions options{"tester"};
  FakeClock clock;
  FakeStore claims, renewal;
  FakeSource source;
  std::shared_ptr<ProbeRegistry> probes = std::make_shared<ProbeRegistry>();
  std::string warnings;
  std::stop_source drain;
  std::optional<RecoverySupervisor> supervisor;
};

TEST_F(Pages, OneQuestionOneConclusionAndOneSettling) {
  fill(12);
  int asked = 0;
  probe([&](std::span<const Target> page, const PageCall& call) {
    ++asked;
    for (std::size_t at = page.size(); at-- > 0;) call.answer(at, at % 3 == 0 ? alive : gone);
  });
  const PassReport report = pass();
  EXPECT_EQ(asked, 1);
  EXPECT_EQ(claims.calls("conclude_page").size(), 1U);
  EXPECT_EQ(claims.calls("settle_page").size(), 1U);
  EXPECT_EQ(claims.calls("conclude").size(), 8U);
  EXPECT_EQ(report.remaining, 4);
}

TEST_F(Pages, EachKindIsAskedByItself) {
  fill(2);
  fill(3, "run");
  std::map<std::string, std::size_t> asked;
  const auto judge = [&](std::span<const Target> page, const PageCall& call) {
    asked[page[0].kind] = page.size();
    answer_all(page, call);
  };
  probe(judge);
  probes->add("run", std::make_shared<FakePageProbe>(judge));
  EXPECT_TRUE(pass().safe);
  EXPECT_EQ(asked, (std::map<std::string, std::size_t>{{"job", 2}, {"run", 3}}));
}

TEST_F(Pages, WhatIsNotAnsweredIsUnknown) {
  fill(3);
  probe([](std::span<const Target>, const PageCall& call) {
    call.answer(1, gone);
    call.answer(17, gone);
  });
  const PassReport report = pass();
  EXPECT_EQ(report.targets[1].end, TargetEnd::concluded);
  const char* const unknown = "unknown: provider_unavailable: not answered";
  EXPECT_EQ(notes(), (std::map<std::string, std::string>{{"t0", unknown}, {"t2", unknown}}));
}

TEST_F(Pages, TwoAnswersForOneAreNone) {
  fill(2);
  probe([](std::span<const Target>, const PageCall& call) {
    call.answer(0, alive);
    call.answer(0, gone);
    call.answer(1, gone);
  });
  pass();
  EXPECT_EQ(notes(), (std::map<std::string, std::string>{
                         {"t0", "unknown: conflicting_evidence: answered twice"}}));
  EXPECT_EQ(claims.calls("conclude").size(), 1U);
}

TEST_F(Pages, OneThatBreaksAPageCostsItselfOnly) {
  fill(8);
  std::vector<std::size_t> asked;
  probe([&](std::span<const Target> page, const PageCall& call) {
    asked.push_back(page.size());
    for (std::size_t at = 0; at < page.size(); ++at) {
      if (page[at].id == "t5") throw std::runtime_error("cannot decode");
      call.answer(at, gone);
    }
  });
  const PassReport report = pass();
  EXPECT_EQ(report.remaining, 1);
  EXPECT_EQ(claims.calls("conclude").size(), 7U);
  EXPECT_EQ(notes(), (std::map<std::string, std::string>{
                         {"t5", "unknown: provider_unavailable: the probe threw: cannot decode"}}));
  // Those in front of it were judged, it and those behind it are asked about alone.
  EXPECT_EQ(asked, (std::vector<std::size_t>{8, 1, 1, 1}));
}

TEST_F(Pages, OneThatHangsCostsItselfOnly) {
  const Ticker ticker(clock);
  fill(4);
  probe([](std::span<const Target> page, const PageCall& call) {
    for (std::size_t at = 0; at < page.size(); ++at) {
      if (page[at].id == "t1") {
        wait_for([&] { return call.stop.stop_requested(); });
        // Said because it was stopped: it counts for nobody.
        for (; at < page.size(); ++at) call.answer(at, gone);
        return;
      }
      call.answer(at, gone);
    }
  });
  const PassReport report = pass();
  EXPECT_EQ(report.remaining, 1);
  EXPECT_EQ(notes(), (std::map<std::string, std::string>{
                         {"t1", "unknown: provider_unavailable: no answer within 5s"}}));
}

TEST_F(Pages, AProbeThatGoesOnAnsweringHasTimeForEach) {
  fill(4);
  probe([&](std::span<const Target> page, const PageCall& call) {
    for (std::size_t at = 0; at < page.size(); ++at) {
      call.answer(at, gone);
      // In this order: a pass that sees the time before the answer has nothing to end yet, and
      // waits for more time.
      clock.advance(seconds(4));
      wait_for([&] { return claims.calls("conclude").size() > at; });
      // The pass reads the clock after a commit, to schedule the next one.
      const long waits = clock.waits();
      wait_for([&] { return clock.waits() > waits; });
    }
  });
  EXPECT_TRUE(pass().safe);
  // And what it has judged ends while it looks at the rest.
  EXPECT_EQ(claims.calls("conclude_page").size(), 4U);
}

TEST_F(Pages, WhatItKeepsStaysForARunOfPagesAndNoLonger) {
  options.page_size = 3;
  fill(3);
  struct Count {
    explicit Count(std::atomic<int>& of) : alive(of) { ++alive; }
    ~Count() { --alive; }
    std::atomic<int>& alive;
  };
  std::atomic<int> made_count = 0, alive_count = 0;
  probe([&](std::span<const Target> page, const PageCall& call) {
    if (!call.kept) {
      ++made_count;
      call.kept = std::make_shared<Count>(alive_count);
    }
    answer_all(page, call);
  });
  int passes = 0;
  made().run_passes({}, [&](const PassReport&) {
    EXPECT_EQ(alive_count, 1);
    if (++passes == 4) claims.page.pop_back();
    return true;
  });
  EXPECT_EQ(passes, 5);
  EXPECT_EQ(made_count, 1);
  EXPECT_EQ(alive_count, 0);
  EXPECT_EQ(supervisor->abandoned_probes(), 0U);
}

TEST_F(Pages, ARunEndsWhenItIsToldTo) {
  options.page_size = 3;
  fill(3);
  probe(answer_all);
  int passes = 0;
  made().run_passes({}, [&](const PassReport&) { return ++passes < 2; });
  EXPECT_EQ(passes, 2);
  made().run_passes({drain.get_token(), {}}, [&](const PassReport&) {
    ++passes;
    return drain.request_stop();
  });
  EXPECT_EQ(passes, 3);
}

TEST_F(Pages, LargeAnswersDoNotPileUp) {
  options.page_size = 128;
  fill(128);
  std::size_t most = 0;
  const std::string evidence = "{\"a\":\"" + std::string(60'000, 'x') + "\"}";
  probe([&](std::span<const Target> page, const PageCall& call) {
    for (std::size_t at = 0; at < page.size(); ++at) {
      call.answer(at, {Verdict::not_running, Why::none, {}, evidence});
      most = std::max(most, at + 1 - claims.calls("conclude").size());
    }
  });
  EXPECT_TRUE(pass().safe);
  EXPECT_LT(most, 20U);
}

TEST_F(Pages, ADrainLeavesThePageInFlightItsTime) {
  fill(3);
  fill(2, "run");
  probes->add("run", std::make_shared<FakePageProbe>(answer_all));
  probe([&](std::span<const Target> page, const PageCall& call) {
    drain.request_stop();
    wait_for([&] { return !claims.calls("give_back").empty(); });
    answer_all(page, call);
  });
  const PassReport report = pass();
  EXPECT_EQ(claims.calls("give_back").at(0).ids.size(), 2U);
  EXPECT_EQ(claims.calls("conclude").size(), 3U);
  EXPECT_TRUE(report.stopped);
}

TEST_F(Pages, AnotherAttemptIsNotHeldAnyLonger) {
  fill(2);
  probes->add("job", std::make_shared<FakeProbe>([&](const Target& target, const ProbeCall&) {
                if (target.id == "t0") {
                  clock.advance(seconds(10));
                  wait_for([&] { return !renewal.calls("renew").empty(); });
                  clock.advance(seconds(10));
                  wait_for([&] { return renewal.calls("renew").size() > 1; });
                }
                return gone;
              }),
              Milliseconds(29'000));
  renewal.on_renew = [](std::span<const Held> held) {
    std::vector<Renewed> words;
    for (const Held& one : held) {
      words.push_back(one.id == "t1" ? Renewed::stale : Renewed::renewed);
    }
    return words;
  };
  const PassReport report = pass();
  EXPECT_EQ(renewal.calls("renew").back().ids, std::vector<std::string>{"t0"});
  EXPECT_EQ(report.targets[0].end, TargetEnd::concluded);
  // The server has let it go: nothing more is said to it.
  EXPECT_EQ(report.targets[1].end, TargetEnd::stale);
  EXPECT_TRUE(claims.calls("give_back").empty());
  EXPECT_EQ(report.fenced, 0);
}

TEST_F(Pages, WhatRunsIsAskedAboutAgainAfterATimeThatGrows) {
  fill(4);
  claims.page[0].lost_for = Milliseconds(0);
  claims.page[1].lost_for = Milliseconds(5'000);
  claims.page[2].lost_for = Milliseconds(7'500);
  claims.page[3].lost_for = std::chrono::hours(1000);
  probe([](std::span<const Target> page, const PageCall& call) {
    for (std::size_t at = 0; at < page.size(); ++at) call.answer(at, alive);
  });
  pass();
  std::vector<std::int64_t> delays;
  for (const Call& call : claims.calls("settle")) delays.push_back(call.delay.value().count());
  EXPECT_EQ(delays, (std::vector<std::int64_t>{1000, 2500, 3750, 10'000}));
}

TEST_F(Pages, WhatOnlyOneHostCanTellIsLeftToItsSupervisor) {
  options.owner = "here:7";
  claims.page = {make_claimed("job", "ours"), make_claimed("job", "theirs"),
                 make_claimed("job", "overdue", 1)};
  probe([](std::span<const Target>, const PageCall& call) {
    call.answer(0, {Verdict::running, Why::none, {}, {}, "here"});
    for (const std::size_t at : {1, 2}) {
      call.answer(at, {Verdict::unknown, Why::provider_unavailable, {}, {}, "over there"});
    }
  });
  pass();
  const std::vector<Call> settled = claims.calls("settle");
  ASSERT_EQ(settled.size(), 3U);
  EXPECT_EQ(settled[0].next_owner, "here");
  EXPECT_EQ(settled[1].next_owner, "over-there");
  EXPECT_EQ(settled[1].delay, Milliseconds::zero());
  // An earlier failure must not cost the job its place on a busy host.
  EXPECT_EQ(settled[2].next_owner, "over-there");
  EXPECT_EQ(settled[2].delay, Milliseconds::zero());
}

TEST_F(Pages, WhoOnlyHasTheNameOfAnotherHostDoesNotNameHimself) {
  options.owner = "there:7";
  fill(1);
  probe([](std::span<const Target>, const PageCall& call) {
    call.answer(0, {Verdict::unknown, Why::provider_unavailable, {}, {}, "there"});
  });
  pass();
  const std::vector<Call> settled = claims.calls("settle");
  ASSERT_EQ(settled.size(), 1U);
  EXPECT_EQ(settled[0].next_owner, "");
  EXPECT_EQ(settled[0].delay, std::nullopt);
}

TEST_F(Pages, ADryRunJudgesAndGivesBack) {
  options.dry_run = true;
  fill(3);
  probe([](std::span<const Target>, const PageCall& call) {
    call.answer(0, gone);
    call.answer(1, alive);
  });
  const PassReport report = pass();
  EXPECT_TRUE(claims.calls("conclude").empty());
  EXPECT_TRUE(claims.calls("settle").empty());
  ASSERT_EQ(claims.calls("give_back").size(), 1U);
  EXPECT_EQ(claims.calls("give_back")[0].ids.size(), 3U);
  EXPECT_EQ(report.targets[0].verdict, "not_running");
  EXPECT_EQ(report.targets[0].note, "not_running: no such pid");
  EXPECT_EQ(report.targets[1].verdict, "running");
  EXPECT_EQ(report.targets[2].verdict, "unknown");
  for (const TargetReport& one : report.targets) EXPECT_EQ(one.end, TargetEnd::given_back);
}

TEST_F(Pages, NoMoreArePutBackThanTheBoundOverPagesAndPasses) {
  options.at_most = parse_rate("10/min");
  options.page_size = 6;
  fill(6);
  probe([](std::span<const Target> page, const PageCall& call) {
    call.answer(0, alive);
    for (std::size_t at = 1; at < page.size(); ++at) call.answer(at, gone);
  });
  const auto put_back = [&] { return claims.calls("conclude").size(); };
  pass();
  pass();
  EXPECT_EQ(put_back(), 10U);
  EXPECT_EQ(warnings, "");
  // Nothing is claimed only to be given back.
  const std::size_t claimed = claims.calls("claim").size();
  EXPECT_EQ(pass().discovered, 0);
  EXPECT_EQ(claims.calls("claim").size(), claimed);
  clock.advance(std::chrono::minutes(1));
  claims.page.pop_back();
  pass();
  pass();
  const PassReport report = pass();
  EXPECT_EQ(put_back(), 20U);
  EXPECT_EQ(report.targets[3].end, TargetEnd::given_back);
  EXPECT_EQ(report.targets[3].note, "over the bound; not_running: no such pid");
  EXPECT_EQ(claims.calls("settle").size(), 5U) << "what runs is settled all the same";
  EXPECT_NE(warnings.find("2 more jobs are not_running than the 10/min"), std::string::npos)
      << warnings;
}

TEST(Quota, HoldsWhereverItsTimeBegins) {
  Clock::Time now{std::chrono::hours(5)};
  Quota quota({3, std::chrono::minutes(1)});
  const auto later = [&](int seconds) {
    now += std::chrono::seconds(seconds);
    return quota.use(now);
  };
  EXPECT_TRUE(later(0));
  EXPECT_TRUE(later(30));
  EXPECT_TRUE(later(20));
  EXPECT_FALSE(later(9));
  EXPECT_TRUE(quota.is_used_up(now));
  EXPECT_TRUE(later(1));
  EXPECT_FALSE(later(1));
  EXPECT_FALSE(later(28));
  EXPECT_TRUE(later(1));
}

TEST(Quota, SteadyUseIsForgottenToo) {
  Clock::Time now{std::chrono::hours(5)};
  Quota quota({100, std::chrono::seconds(1)});
  int used = 0;
  for (int n = 0; n < 10'000; ++n) {
    used += quota.use(now) ? 1 : 0;
    now += Milliseconds(1);
  }
  EXPECT_GE(used, 900);
  EXPECT_LE(used, 1'000);
}

}  // namespace
}  // namespace ql3
