// Combines the built-in probes and the records of `ql3 run` into one answer for each worker.
#pragma once

#include <memory>

#include "client/worker/evidence.hpp"

namespace ql3 {

// Either source may be null.
std::shared_ptr<WorkerProbe> combine_probes(std::shared_ptr<EvidenceSource> process,
                                            std::shared_ptr<EvidenceSource> kubernetes);

}  // namespace ql3
