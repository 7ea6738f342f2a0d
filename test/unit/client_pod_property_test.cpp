// Simulates clusters whose truth is known, and checks that a live worker is never judged dead.
// QL3_PROPERTY_SEEDS sets the number of simulations.
//
// The simulation keeps to the assumptions in docs/5-extend/probes.md. Everything else varies:
// naming, sidecars, reused names and addresses, clock offsets, late status, partitions, forced
// deletion, grace periods, permissions, and supervisors that are restarted or absent.
#include <algorithm>
#include <cstdlib>
#include <deque>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "client/evidence/kubernetes/pod_table.hpp"
#include "client/evidence/kubernetes/rules.hpp"

namespace ql3::kube {
namespace {

using namespace std::chrono_literals;

class SimulatedCluster {
 public:
  explicit SimulatedCluster(unsigned seed, Duration grace = {}) : random_(seed), grace_(grace) {
    for (Machine& machine : machines_) machine.offset = 100ms * (below(2) ? below(81) - 40 : 0);
  }

  void run() {
    for (int step = 0; step < 200 && !testing::Test::HasFailure(); ++step) {
      now_ += 1ms * (1 + below(below(8) == 0 ? 8000 : 900));
      act();
      run_kubelets();
      supervise();
    }
  }

  int recovered = 0;
  int seen_running = 0;

 private:
  enum class Naming { random, stateful, address, hostname, truncated, node, count };

  struct Machine {
    Duration offset{};
    bool reachable = true;
    UnixTime heard{};
    UnixTime ready_since{};
  };
  struct RealPod {
    Pod truth;
    Pod reported;
    Machine* machine = nullptr;
    bool in_api = true;
    bool stopped = false;
    UnixTime stopped_at{};
    std::optional<UnixTime> told_to_stop;
    int run = 0;  // of the worker's container
    UnixTime run_began{};
  };
  struct Job {
    Worker worker;
    const RealPod* pod;
    int run;
  };

  int below(int limit) { return static_cast<int>(random_() % static_cast<unsigned>(limit)); }
  Instant instant() const { return {Clock::Time(now_), now_}; }
  UnixTime stamp(const RealPod& pod) const {
    return std::chrono::floor<std::chrono::seconds>(now_ + pod.machine->offset);
  }

  void create_pod() {
    RealPod real;
    Pod& pod = real.truth;
    const int slot = below(3), machine = below(2);
    const bool shared_names =
        naming_ == Naming::stateful || naming_ == Naming::hostname || naming_ == Naming::truncated;
    pod.name_space = !shared_names && below(3) == 0 ? "unwatched" : "jobs";
    pod.uid = std::to_string(pods_.size());
    pod.random_name = naming_ != Naming::stateful;
    pod.name = pod.random_name ? fmt::format("app-{}", pod.uid) : fmt::format("app-{}", slot);
    if (naming_ == Naming::truncated) pod.name = fmt::format("{:x>60}{}", slot, pod.uid);
    pod.node = std::to_string(machine);
    pod.host_network = naming_ == Naming::node;
    pod.hostname = naming_ == Naming::hostname ? fmt::format("batch-{}", slot) : pod.name;
    if (pod.host_network) pod.hostname = pod.node;
    pod.ips = {fmt::format("192.0.2.{}", 10 * machine + slot)};
    for (const RealPod& other : pods_) {
      if (other.in_api && other.truth.name == pod.name) return;
      if (other.truth.ips != pod.ips) continue;
      if (!other.stopped) return;
      if (pod.name_space != other.truth.name_space && now_ < other.stopped_at + assumed_skew)
        return;
    }
    real.machine = &machines_[machine];
    if (!real.machine->reachable) return;
    pod.created = pod.scheduled = std::chrono::floor<std::chrono::seconds>(now_);
    pod.phase = "Pending";
    pod.grace = grace_;
    pod.containers.emplace_back().name = "worker";
    if (sidecars_) pod.containers.emplace_back().name = "proxy";
    real.reported = pod;
    real.reported.ips.clear();
    pod.phase = "Running";
    pod.accepted = stamp(real);
    for (Container& container : pod.containers) start(real, container);
    publish(pods_.emplace_back(real));
  }

  void start(RealPod& pod, Container& container) {
    container.running_since = stamp(pod);
    if (container.name == "worker") pod.run_began = now_;
  }

  void kill(RealPod& pod, Container& container) {
    if (!container.running_since) return;
    container.running_since.reset();
    container.has_exited = true;
    container.exited_at = stamp(pod);
    if (container.name == "worker") ++pod.run;
  }

  void stop(RealPod& pod) {
    for (Container& container : pod.truth.containers) kill(pod, container);
    pod.truth.phase = "Failed";
    pod.stopped = true;
    pod.stopped_at = now_;
  }

  void take_job(const RealPod& pod) {
    if (!pod.truth.containers.front().running_since) return;
    Worker worker;
    worker.pod =
        naming_ == Naming::address ? pod.truth.ips.front() : pod.truth.hostname.substr(0, 60);
    worker.host_truncated = naming_ == Naming::truncated;
    if (river_ && naming_ != Naming::address) worker.named_at = pod.run_began + pod.machine->offset;
    worker.started_at = now_ + (worker_clock_ ? pod.machine->offset : database_offset_);
    jobs_.push_back({worker, &pod, pod.run});
    if (jobs_.size() > 8) jobs_.erase(jobs_.begin() + below(8));
  }

  // A pod that is deleted by force while it runs has been seen by a supervisor.
  void force_delete(RealPod& pod) {
    bool sighted = pod.truth.random_name && naming_ == Naming::random;
    for (const auto& [name, places] : sightings_)
      sighted = sighted || places.contains(pod.truth.uid);
    if (!pod.in_api || !sighted) return;
    if (!pod.machine->reachable && below(2) == 0) {
      pod.reported.phase = "Failed";
      pod.reported.orphaned = true;
    }
    pod.in_api = false;
    publish(pod);
  }

  void act() {
    std::vector<RealPod*> active;
    for (RealPod& pod : pods_) {
      if (!pod.stopped) active.push_back(&pod);
    }
    const int choice = below(40);
    if (active.empty() || choice < 6) return create_pod();
    RealPod& pod = *active[random_() % active.size()];
    Container& container = pod.truth.containers[random_() % pod.truth.containers.size()];
    if (choice < 22) {
      take_job(pod);
    } else if (choice < 30) {
      const bool was_running = container.running_since.has_value();
      kill(pod, container);
      if (!was_running || below(2) == 0) start(pod, container);
    } else if (choice < 33) {
      stop(pod);
    } else if (choice < 35) {
      force_delete(pod);
    } else if (choice < 36) {
      pod.machine->reachable = false;
    } else if (choice < 39) {
      machines_[below(2)].reachable = true;
    } else {
      table_.reset();
    }
  }

  void run_kubelets() {
    for (Machine& machine : machines_) {
      if (!machine.reachable) continue;
      if (now_ > machine.heard + 50s) machine.ready_since = now_ + machine.offset;
      machine.heard = now_;
    }
    for (RealPod& pod : pods_) {
      if (!pod.machine->reachable) continue;
      if (!pod.in_api && !pod.told_to_stop) pod.told_to_stop = now_;
      if (pod.told_to_stop && !pod.stopped && now_ >= *pod.told_to_stop + grace_) stop(pod);
      if (!pod.in_api || below(status_lag_) != 0) continue;
      pod.in_api = !pod.reported.terminal();
      pod.reported = pod.truth;
      publish(pod);
    }
  }

  void publish(const RealPod& pod) {
    if (!table_ || !watches_ || pod.truth.name_space != "jobs") return;
    table_->put(pod.reported, instant(), true);
    if (!pod.in_api) table_->remove(pod.truth.uid, instant().boot, instant().boot);
  }

  void list(bool following) {
    std::vector<Pod> present;
    for (const RealPod& pod : pods_) {
      if (pod.in_api && pod.truth.name_space == "jobs") present.push_back(pod.reported);
    }
    table_->assign(present, listed_, instant(), following);
    listed_ = instant().boot;
  }

  ClusterFacts cluster_facts() const {
    ClusterFacts cluster;
    cluster.database_epoch = database_offset_;
    cluster.behind = std::max(database_offset_, Duration());
    cluster.ahead = std::max(-database_offset_, Duration());
    for (const Machine& machine : machines_) {
      Node& node = cluster.nodes[std::to_string(&machine - machines_)];
      node.state = now_ > machine.heard + 50s ? Node::State::not_ready : Node::State::ready;
      if (!watches_) node.state = Node::State::forbidden;
      node.ready_since = machine.ready_since;
      node.renewed = machine.heard + machine.offset;
      node.read = instant().boot;
    }
    return cluster;
  }

  void supervise() {
    if (!table_) {
      if (below(6) != 0) return;
      table_.emplace();
      list(false);
    }
    if (!watches_) list(true);
    const ClusterFacts cluster = cluster_facts();
    std::erase_if(jobs_, [&](const Job& job) { return is_requeued(job, cluster); });
  }

  bool is_requeued(const Job& job, const ClusterFacts& cluster) {
    std::vector<PodSighting> known;
    for (const auto& [uid, seen] : sightings_[job.worker.pod]) known.push_back(seen);
    NamespaceFacts space = table_->facts(pod_reference(job.worker), known);
    space.name = "jobs";
    if (names_container_) space.container = "worker";
    space.listed = listed_;
    space.current = instant().boot;
    const PodRuling ruling = judge_pods(job.worker, cluster, {space}, known);
    for (const PodSighting& seen : ruling.record) sightings_[job.worker.pod][seen.uid] = seen;
    if (!ruling.outdated.empty()) list(true);
    if (ruling.answer.verdict == Verdict::running) ++seen_running;
    if (ruling.answer.verdict != Verdict::not_running) return false;
    EXPECT_NE(job.pod->run, job.run) << fmt::format(
        "pod {} in {} is alive. Evidence: {}. Node clock {} us, database clock {} us, stamped by "
        "the "
        "worker: {}, River id: {}, watch: {}",
        job.pod->truth.uid, job.pod->truth.name_space, ruling.answer.evidence,
        job.pod->machine->offset.count(), database_offset_.count(), worker_clock_, river_,
        watches_);
    ++recovered;
    return true;
  }

  std::mt19937 random_;
  const Duration grace_;
  const Naming naming_ = static_cast<Naming>(below(static_cast<int>(Naming::count)));
  const bool river_ = below(2) == 0;
  const bool sidecars_ = below(2) == 0;
  const bool names_container_ = below(2) == 0;
  const bool worker_clock_ = below(2) == 0;
  const bool watches_ = below(4) != 0;
  const int status_lag_ = 1 + below(12);
  const Duration database_offset_ = 1s * (below(3) == 0 ? below(121) - 60 : 0);

  UnixTime now_ = 1000h;
  Machine machines_[2];
  std::deque<RealPod> pods_;
  std::vector<Job> jobs_;
  std::optional<PodTable> table_;
  Clock::Time listed_{};
  std::map<std::string, std::map<std::string, PodSighting>> sightings_;
};

TEST(PodProperty, LiveWorkerIsNeverJudgedDead) {
  const char* const setting = std::getenv("QL3_PROPERTY_SEEDS");
  const int seeds = setting != nullptr ? std::stoi(setting) : 300;
  int recovered = 0, seen_running = 0;
  for (int seed = 0; seed < seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedCluster cluster(static_cast<unsigned>(seed), 20s * (seed % 3));
    cluster.run();
    recovered += cluster.recovered;
    seen_running += cluster.seen_running;
  }
  // Rules that always answer unknown would be safe, too.
  EXPECT_GT(recovered, 5 * seeds);
  EXPECT_GT(seen_running, 100 * seeds);
}

TEST(PodProperty, RareCasesOfReusedAddresses) {
  // The database's clock is ahead, workers stamp their jobs, and an IP moves to another namespace.
  SimulatedCluster(1750).run();
  // The node's clock is ahead, and the next holder of an IP takes a job before it is reported.
  SimulatedCluster(4976).run();
}

}  // namespace
}  // namespace ql3::kube
