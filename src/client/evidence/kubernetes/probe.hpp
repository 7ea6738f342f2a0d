// The `kubernetes:` probe: gathers the facts that kubernetes/rules.hpp decides on.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/evidence/kubernetes/api.hpp"
#include "client/worker/evidence.hpp"

namespace ql3::kube {

// Where workers run.
struct Scope {
  std::string name_space;  // empty: the supervisor's own
  std::string container;   // empty: any container of a pod may be the worker
};

// Parses "NAMESPACE[,NAMESPACE...][/CONTAINER]".
std::vector<Scope> parse_scopes(const std::string& text);

class Cluster;

// The probes of one cluster share its caches. `warn` may be empty, and is called from any thread.
// Throws std::invalid_argument if there is no server or a file cannot be read.
std::shared_ptr<Cluster> open_cluster(Access access, std::function<void(const std::string&)> warn);

// With `all_workers`, the operator asserts that every worker is a pod of these namespaces. Throws
// std::invalid_argument for an invalid scope.
std::shared_ptr<EvidenceSource> make_probe(std::shared_ptr<Cluster> cluster,
                                           std::vector<Scope> scopes, bool all_workers);

}  // namespace ql3::kube
