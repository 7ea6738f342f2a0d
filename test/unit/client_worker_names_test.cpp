// Worker names as the queues write them.
#include <gtest/gtest.h>

#include "client/worker/names.hpp"

namespace ql3 {
namespace {

TEST(WorkerNames, HostAndPid) {
  const struct {
    const char* name;
    const char* host;
    int pid;
  } cases[] = {{"web1", "web1", 0},
               {"Web1.example.com:4711", "Web1.example.com", 4711},
               {"app@192.0.2.7", "192.0.2.7", 0},
               {"app@web1:12", "web1", 12},
               {"app@2001:db8::7", "2001:db8::7", 0},
               {"[2001:db8::7]:8", "2001:db8::7", 8},
               {"web1:4294967297", "", 0},
               {"web1:-1", "", 0},
               {"web1:7:8", "", 0},
               {"app=worker", "", 0},
               {"pgAdmin 4 - CONN:77", "", 0},
               {":7", "", 0},
               {"", "", 0}};
  for (const auto& one : cases) {
    EXPECT_EQ(parse_worker_name(one.name).host, one.host) << one.name;
    EXPECT_EQ(parse_worker_name(one.name).pid, one.pid) << one.name;
  }
}

TEST(WorkerNames, RiverDefaultId) {
  const Worker parsed = parse_worker_name("web1_example_com_2026_06_01T12_00_03_250000");
  EXPECT_EQ(parsed.host, "web1.example.com");
  EXPECT_EQ(parsed.named_at, UnixTime(1780315203'250000));
  EXPECT_FALSE(parsed.host_truncated);
  EXPECT_TRUE(parse_worker_name(std::string(60, 'a') + "_2026_06_01T12_00_03").host_truncated);
}

TEST(WorkerNames, NameReplacesHostAndPid) {
  EXPECT_EQ(worker_of_columns(R"({"worker_name":"a","host":"b","pid":7})").pid, 0);
  EXPECT_EQ(worker_of_columns(R"({"worker_name":"","host":"b"})").host, "");
  EXPECT_EQ(worker_of_columns(R"({"worker_name":null,"host":"b","pid":7})").pid, 7);
  EXPECT_EQ(worker_of_columns(R"({"host":"b","pid":4294967297})").pid, 0);
}

TEST(WorkerNames, StatedIdentityIsNormalized) {
  EXPECT_EQ(worker_of_columns(R"({"pid_namespace":"pid:[42]"})").pid_namespace, "42");
  EXPECT_EQ(worker_of_columns(R"({"pid_namespace":4026531836})").pid_namespace, "4026531836");
  EXPECT_EQ(worker_of_columns(R"({"boot_id":"AB\n"})").boot_id, "ab");
}

TEST(WorkerNames, ShortAndQualifiedHosts) {
  EXPECT_TRUE(may_be_same_host(normalized_host("WEB1"), normalized_host("web1.example.com.")));
  EXPECT_FALSE(may_be_same_host("web1.east.example", "web1.west.example"));
  EXPECT_FALSE(may_be_same_host("192", "192.0.2.7"));
}

}  // namespace
}  // namespace ql3
