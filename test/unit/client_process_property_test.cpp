// Simulates hosts and containers that share a name, reuse PIDs, restart, and have their clocks
// stepped, and checks that a live worker is never judged dead. QL3_PROPERTY_SEEDS sets the number
// of simulations.
#include <cstdlib>
#include <map>
#include <random>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "client/evidence/process/rules.hpp"

namespace ql3 {
namespace {

using namespace std::chrono_literals;

class SimulatedHosts {
 public:
  explicit SimulatedHosts(unsigned seed) : random_(seed), sites_(below(3) == 0 ? 2U : 1U) {
    for (Site& site : sites_) restart(site);
  }

  void run() {
    for (int step = 0; step < 150 && !testing::Test::HasFailure(); ++step) {
      now_ += 1us * (1 + below(1'500'000));
      act(sites_[random_() % sites_.size()]);
      for (Site& site : sites_) {
        observe_clocks(site);
        std::erase_if(jobs_, [&](const Job& job) { return is_requeued(job, site); });
      }
    }
  }

  int recovered = 0;

 private:
  // A host or container with its supervisor.
  struct Site {
    HostFacts facts;
    UnixTime booted{};
    UnixTime offset{};
    std::map<std::int64_t, UnixTime> processes;  // their true start, by PID
  };
  struct Job {
    Worker worker;
    const Site* site;
    UnixTime process_start;
  };

  int below(int limit) { return static_cast<int>(random_() % static_cast<unsigned>(limit)); }

  static Uptime ticks(const Site& site, UnixTime time) {
    return (time - site.booted) / 10ms * 10ms;
  }

  void restart(Site& site) {
    site.processes.clear();
    site.facts = {};
    site.facts.same_container = containers_;
    ProcessPlace& here = site.facts.here;
    here.host = "web1.example.com";
    here.machine = std::to_string(&site - sites_.data());
    if (containers_) {
      here.pid_namespace = fmt::format("402653300{}", here.machine);
      here.created = ticks(site, now_);
    } else {
      here.pid_namespace = "4026531836";
      site.booted = now_;
      ++boots_;
    }
    here.boot_id = fmt::format("{:08x}-0000-0000-0000-000000000000", boots_);
    places_.push_back(here);
  }

  void take_job(const Site& site, std::int64_t pid) {
    Worker subject;
    subject.host = below(2) == 0 ? "WEB1" : "web1.example.com";
    subject.pid = pid;
    subject.started_at = now_ + (worker_clock_ ? site.offset : database_offset_);
    if (stated_) {
      subject.boot_id = site.facts.here.boot_id;
      subject.pid_namespace = site.facts.here.pid_namespace;
    }
    jobs_.push_back({subject, &site, site.processes.at(pid)});
    if (jobs_.size() > 6) jobs_.erase(jobs_.begin());
  }

  void act(Site& site) {
    const std::int64_t pid = 2 + below(3);
    const int choice = below(30);
    if (choice < 16) {
      site.processes.try_emplace(pid, now_);
      take_job(site, pid);
    } else if (choice < 22) {
      site.processes.erase(pid);
      if (below(2) == 0) site.processes.emplace(pid, now_);
    } else if (choice < 24) {
      restart(site);
    } else if (choice < 27) {
      site.facts.clocks = {};  // only the supervisor restarts
    } else {
      const auto step = 1s * (below(241) - 120);
      if (choice != 27) site.offset += step;
      if (choice != 28) database_offset_ += step;
    }
  }

  void observe_clocks(Site& site) {
    site.facts.uptime = now_ - site.booted;
    site.facts.now = now_ + site.offset;
    site.facts.clocks.observe(WallClocks::Source::host, site.facts.now, now_ - site.booted, 0ms);
    site.facts.clocks.observe(WallClocks::Source::database,
                              now_ + database_offset_ + 1ms * (below(41) - 20), now_ - site.booted,
                              20ms);
  }

  bool is_requeued(const Job& job, Site& site) {
    site.facts.namesakes.clear();
    for (const ProcessPlace& place : places_) {
      if (place == site.facts.here) continue;
      site.facts.namesakes.push_back(
          {place, place == sites_.front().facts.here || place == sites_.back().facts.here});
    }
    if (process_out_of_scope(job.worker, site.facts)) return false;
    const std::int64_t pid = job.worker.pid;
    PidFacts facts;
    if (site.processes.contains(pid)) {
      facts.processes.push_back({pid, ticks(site, site.processes.at(pid)), {}});
    }
    for (const auto& [place, seen] : sightings_[pid]) facts.sightings.push_back(seen);
    const ProcessRuling ruling = judge_process(job.worker, site.facts, facts);
    for (const ProcessSighting& seen : ruling.record) {
      const Sighting stored = to_sighting(seen);
      sightings_[pid][stored.place] = process_sighting_of(stored).value();
    }
    if (ruling.answer.verdict != Verdict::not_running) return false;
    const auto& real = job.site->processes;
    EXPECT_FALSE(real.contains(pid) && real.at(pid) == job.process_start) << ruling.answer.reason;
    ++recovered;
    return true;
  }

  std::mt19937 random_;
  std::vector<Site> sites_;
  const bool containers_ = below(2) == 0;
  const bool stated_ = below(3) == 0;
  const bool worker_clock_ = below(2) == 0;
  UnixTime now_ = 1000h;
  UnixTime database_offset_{};
  unsigned boots_ = 0;
  std::vector<ProcessPlace> places_;
  std::vector<Job> jobs_;
  std::map<std::int64_t, std::map<std::string, ProcessSighting>> sightings_;
};

TEST(ProcessProperty, LiveWorkerIsNeverJudgedDead) {
  const char* const setting = std::getenv("QL3_PROPERTY_SEEDS");
  const int seeds = setting != nullptr ? std::stoi(setting) : 100;
  int recovered = 0;
  for (int seed = 0; seed < seeds && !HasFailure(); ++seed) {
    SCOPED_TRACE(fmt::format("seed {}", seed));
    SimulatedHosts hosts(static_cast<unsigned>(seed));
    hosts.run();
    recovered += hosts.recovered;
  }
  // Rules that always answer unknown would be safe, too.
  EXPECT_GT(recovered, 10 * seeds);
}

// A host that booted a minute ago, and a job that one of its workers took an hour before that.
struct RebootedHost : testing::Test {
  RebootedHost() {
    host.here = {"web1", "machine", "second boot", "4026531836", {}};
    host.clocks.observe(WallClocks::Source::database, 1000h, 1min, 1ms);
    host.namesakes = {{earlier, false}};
    subject.host = "web1";
    subject.pid = 7;
    subject.started_at = 999h;
    pid.processes = {{7, 10s, {}}};
    pid.sightings = {{earlier, 7, 10s, 900h}};
  }
  Verdict verdict() const { return judge_process(subject, host, pid).answer.verdict; }

  const ProcessPlace earlier{"web1", "machine", "first boot", "4026531836", {}};
  HostFacts host;
  Worker subject;
  PidFacts pid;
};

TEST_F(RebootedHost, WorkersOfTheEarlierBootAreDead) { EXPECT_EQ(verdict(), Verdict::not_running); }

TEST_F(RebootedHost, RunningNamesakeIsNoEarlierBoot) {
  host.namesakes.front().supervised = true;
  EXPECT_EQ(verdict(), Verdict::unknown);
}

TEST_F(RebootedHost, OtherMachineIsNoEarlierBoot) {
  host.here.machine = "other";
  EXPECT_EQ(verdict(), Verdict::unknown);
}

}  // namespace
}  // namespace ql3
