#include "client/evidence/process/procfs.hpp"

#include <gtest/gtest.h>
#include <unistd.h>

namespace ql3 {
namespace {

constexpr std::int64_t made_up_container_pid = 99'999'999;

// A real scan, altered to say that this process runs in a container.
ContainerPids scan_with_false_entry(std::uint64_t inode_offset) {
  ContainerPids altered;
  for (const auto& entry : read_container_pids({}).namespace_pids) {
    const auto& [pid, inode, time] = entry.first;
    if (pid != std::to_string(getpid())) continue;
    altered.namespace_pids[{pid, inode + inode_offset, time}] = {getpid(), made_up_container_pid};
  }
  return altered;
}

TEST(ProcScan, ReadsAgainAfterAPidIsReused) {
  const ContainerPids previous = scan_with_false_entry(1);
  ASSERT_EQ(previous.namespace_pids.size(), 1U);
  const ContainerPids scan = read_container_pids(previous);
  EXPECT_FALSE(scan.pids.contains(made_up_container_pid));
  EXPECT_FALSE(scan.namespace_pids.contains(previous.namespace_pids.begin()->first));
}

TEST(ProcScan, ReusesTheEntryOfAKnownProcess) {
  EXPECT_TRUE(read_container_pids(scan_with_false_entry(0)).pids.contains(made_up_container_pid));
}

}  // namespace
}  // namespace ql3
