#include <gtest/gtest.h>

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

TEST(WorkerLabel, KeyOutlastsAChangeOfTheWorkersState) {
  const auto key = [](const char* identity) { return label_worker(identity).key(); };
  const std::string running =
      key(R"({"incarnation": "ql3:a/app", "incarnation_state": "running"})");
  EXPECT_EQ(running, key(R"({"incarnation": "ql3:a/app", "incarnation_state": "lapsed"})"));
  EXPECT_NE(running, key(R"({"incarnation": "ql3:b/app", "incarnation_state": "running"})"));
  EXPECT_NE(key(R"({"host": "a", "pid": 1})"), key(R"({"host": "a", "pid": 2})"));
}

}  // namespace ql3::cli::oncall
