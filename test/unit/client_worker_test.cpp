// What a source's row says of a worker.
#include <gtest/gtest.h>

#include "client/worker/worker.hpp"

namespace ql3 {
namespace {

Worker worker(const char* source) {
  Target target;
  target.source = source;
  return worker_of(target);
}

TEST(Worker, TimesOfPostgresAndKubernetes) {
  EXPECT_EQ(unix_seconds("1970-01-02T00:00:00Z"), 86400);
  EXPECT_EQ(unix_seconds("2026-12-17T13:22:18.780799+00:00"), 1797513738);
  EXPECT_EQ(unix_seconds("2026-12-17T15:22:18+02:00"), 1797513738);
  EXPECT_EQ(unix_seconds("2026-12-17T10:52:18.9-02:30"), 1797513738);
}

TEST(Worker, NoTimeIsGuessed) {
  for (const char* text : {"", "infinity", "2026-12-17", "2026-12-17T13:22:18",
                           "2026-12-17T13:22:18 x", "2026-12-17T13:22Z", "soon"}) {
    EXPECT_FALSE(unix_seconds(text)) << text;
  }
}

TEST(Worker, PodGoesBeforeHost) {
  EXPECT_EQ(worker(R"({"host":"a","pid":7})").pod, "a");
  EXPECT_EQ(worker(R"({"host":"a","pod":"b"})").pod, "b");
}

TEST(Worker, WhatIsOfAnotherTypeIsNotKnown) {
  const Worker odd = worker(R"({"host":1,"pid":"7","started_at":12})");
  EXPECT_TRUE(odd.host.empty());
  EXPECT_EQ(odd.pid, 0);
  EXPECT_FALSE(odd.started_at);
  EXPECT_EQ(worker("[]").pid, 0);
  EXPECT_EQ(worker_of(Target()).pid, 0);
}

}  // namespace
}  // namespace ql3
