// The evidence that a transition receives for a worker whose pod has ended.
#pragma once

#include <string>
#include <vector>

#include "client/evidence/kubernetes/rules.hpp"

namespace ql3::kube {

// Returns a JSON object. `finding` continues "pod NAME ".
std::string describe_death(const Worker& worker, const PodSighting& ended,
                           const std::string& finding,
                           const std::vector<NamespaceFacts>& namespaces);

}  // namespace ql3::kube
