// The kubelet reports an eviction only after the worker has exited.
#include <chrono>
#include <memory>

#include <gtest/gtest.h>

#include "client/evidence/kubernetes/rules.hpp"

namespace ql3 {
namespace {

using namespace std::chrono_literals;

struct ExitAfterSigterm : testing::Test {
  void SetUp() override {
    pod.name_space = "jobs";
    pod.name = pod.uid = "worker-abcde";
    pod.phase = "Running";
    pod.containers.emplace_back().running_since = 1h;
    subject.pod = pod.name;
    subject.started_at = 2h;
    subject.incarnation_state = "exited";
    subject.silence.was_shut_down = true;
  }
  kube::PodRuling ruling() const {
    kube::NamespaceFacts space;
    space.name = pod.name_space;
    space.listed = space.current = Clock::Time(4h);
    space.pods = {std::make_shared<kube::Pod>(pod)};
    return kube::judge_pods(subject, {}, {space}, {});
  }

  kube::Pod pod;
  Worker subject;
};

TEST_F(ExitAfterSigterm, WaitsUntilThePodShowsAnEviction) {
  EXPECT_TRUE(ruling().awaits_cause);
  EXPECT_FALSE(ruling().lacked_resources);
  pod.is_evicted = true;
  EXPECT_FALSE(ruling().awaits_cause);
  EXPECT_TRUE(ruling().lacked_resources);
}

TEST_F(ExitAfterSigterm, DeployDoesNotWait) {
  pod.is_being_deleted = true;
  EXPECT_FALSE(ruling().awaits_cause);
  EXPECT_FALSE(ruling().lacked_resources);
}

}  // namespace
}  // namespace ql3
