// Combines the built-in probes and the records of `ql3 run` into one answer for each worker.
#pragma once

#include <memory>
#include <optional>

#include "client/worker/worker_probe.hpp"

namespace ql3 {

// What each source of evidence reports about one worker; empty where it does not apply.
struct WorkerEvidence {
  std::optional<ProbeAnswer> process;
  std::optional<ProbeAnswer> pod;
  std::optional<ProbeAnswer> wrapper;
};

// Evidence of life wins, except that a pod or a wrapper can outlive a worker that ran inside it.
ProbeAnswer combine_evidence(const Worker& worker, const WorkerEvidence& evidence);

// Either probe may be null.
std::shared_ptr<WorkerProbe> combine_probes(std::shared_ptr<WorkerProbe> process,
                                            std::shared_ptr<WorkerProbe> kubernetes);

}  // namespace ql3
