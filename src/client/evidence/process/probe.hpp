// The `process:` probe: gathers the facts that process/rules.hpp decides on.
#pragma once

#include <memory>

#include "client/worker/evidence.hpp"

namespace ql3 {

std::shared_ptr<EvidenceSource> make_process_probe(bool same_container);

}  // namespace ql3
