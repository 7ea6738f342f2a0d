// Presents a WorkerProbe as a Probe, for programs that embed the supervisor.
#pragma once

#include <memory>
#include <span>
#include <string>
#include <utility>

#include "client/worker/local_memory.hpp"
#include "client/worker/worker_probe.hpp"

namespace ql3 {

// Keeps sightings in memory, and has no reading of the database's clock.
class EmbeddedProbe final : public Probe {
 public:
  explicit EmbeddedProbe(std::shared_ptr<WorkerProbe> probe) : probe_(std::move(probe)) {}

  std::string identity() const override { return probe_->identity(); }
  ProbeAnswer judge(const Target& target, const ProbeCall& call) override;
  bool judge_page(std::span<const Target> page, const PageCall& call) override;

 private:
  std::shared_ptr<WorkerProbe> probe_;
  LocalMemory memory_;
};

}  // namespace ql3
