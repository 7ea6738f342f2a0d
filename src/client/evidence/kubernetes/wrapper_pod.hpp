// Finds a wrapped worker's pod by the host name of its wrapper. Most queues record no other name.
#pragma once

#include <optional>

#include "client/worker/evidence.hpp"

namespace ql3::kube {

// The worker to look for under that name. Nothing if that can add nothing to the job's own columns.
std::optional<Worker> wrapper_as_pod(const Worker& worker);

// Replaces `own`, the evidence from the job's own columns, if `of_wrapper` says more.
void add_wrapper_pod(const Worker& worker, Evidence of_wrapper, Evidence& own);

}  // namespace ql3::kube
