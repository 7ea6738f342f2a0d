#include "cli/supervise/backlog_observer.hpp"

#include <gtest/gtest.h>

#include "client_survey_fakes.hpp"

namespace ql3::cli {
namespace {

class ListingSource final : public CandidateSource {
 public:
  Observation observe(int, const std::vector<std::string>&, Clock::Length) override {
    ++reads;
    return {std::vector<ObservedTarget>(jobs), false, true};
  }
  std::optional<TargetState> observe_one(const std::string&, const std::string&, const ClaimToken*,
                                         Clock::Length) override {
    return std::nullopt;
  }

  std::size_t jobs = 1;
  int reads = 0;
};

class BacklogObserverTest : public ::testing::Test {
 public:
  std::size_t listed() { return observer.observe(1, {}, std::chrono::seconds(1)).rows.size(); }

  ListingSource source;
  test::SurveyClock clock;
  bool has_backlog = true;
  BacklogObserver observer{source, [this] { return has_backlog; }, clock};
};

TEST_F(BacklogObserverTest, ReadsTwiceASecondDuringABacklog) {
  EXPECT_EQ(listed(), 1U);
  EXPECT_EQ(listed(), 1U);
  EXPECT_EQ(source.reads, 1);
  clock.time += std::chrono::milliseconds(500);
  listed();
  EXPECT_EQ(source.reads, 2);
}

TEST_F(BacklogObserverTest, ReadsAgainWhenTheBacklogEnds) {
  listed();
  source.jobs = 0;
  has_backlog = false;
  EXPECT_EQ(listed(), 0U);
}

TEST_F(BacklogObserverTest, NeverRepeatsThatNothingRemains) {
  source.jobs = 0;
  listed();
  source.jobs = 1;
  EXPECT_EQ(listed(), 1U);
}

}  // namespace
}  // namespace ql3::cli
