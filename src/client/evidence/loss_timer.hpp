// Notes when each worker went missing, for the time to recovery. It never changes a verdict.
#pragma once

#include <mutex>
#include <unordered_map>

#include "client/connection.hpp"
#include "client/worker/worker_probe.hpp"

namespace ql3 {

// Adds "missing_since" to the evidence of a death: the Unix time, by the database's clock, at which
// the worker was last seen alive, or else of its first check.
class LossTimer final : public WorkerProbe {
 public:
  explicit LossTimer(std::shared_ptr<WorkerProbe> probe) : probe_(std::move(probe)) {}

  // Reads what earlier supervisors knew. The first survey overwrites that, so call this before it.
  void recall(Connection& connection, const std::string& kind, Clock::Length limit);

  std::vector<ProbeAnswer> check(std::span<const Worker> workers, const WorkerCheck& how) override;

  std::string identity() const override { return probe_->identity(); }
  std::string place() const override { return probe_->place(); }
  std::shared_ptr<void> subscribe(std::function<void()> wake) override {
    return probe_->subscribe(std::move(wake));
  }

 private:
  struct Times {
    UnixTime alive;
    UnixTime checked = {};
    UnixTime doubted = {};
  };

  void note_survey(std::span<const Worker> workers, std::span<const ProbeAnswer> answers,
                   UnixTime now);

  const std::shared_ptr<WorkerProbe> probe_;
  std::mutex mutex_;
  std::unordered_map<std::size_t, Times> times_;  // by a hash of the worker's identity
  UnixTime pruned_ = {};
};

}  // namespace ql3
