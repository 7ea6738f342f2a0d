// What the records of `ql3 run` show about a job's worker.
#pragma once

#include <optional>

#include "client/worker/evidence.hpp"

namespace ql3 {

// Nothing if the job has no tag. not_running covers the worker's whole process tree. running only
// means that the wrapper is alive: another probe may still find that the job's own process died.
// Never use this for a dispatch: an expired lease or a presumption says nothing about an external
// action.
std::optional<Evidence> incarnation_evidence(const Worker& worker);

// Adds to the verdict not_running that the worker was shut down, so that this is not counted as a
// death; see queues/common/shutdowns.sql.
void note_shutdown(ProbeAnswer& answer);

}  // namespace ql3
