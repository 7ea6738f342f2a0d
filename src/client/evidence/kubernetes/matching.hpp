// Decides which pods a worker's name can refer to.
#pragma once

#include <string>
#include <vector>

#include "client/evidence/kubernetes/facts.hpp"

namespace ql3::kube {

// The most specific reference to a pod in a worker's identity.
struct PodReference {
  enum class Form { uid, label, host, host_prefix };
  Form form;
  std::string text;
};

PodReference pod_reference(const Worker& worker);

enum class Match {
  none,
  node,      // a hostNetwork pod, whose name and address belong to everything on its node
  reusable,  // a name or address that other pods can have
  unique
};

Match match_pod(const PodReference& reference, const Pod& pod);

// Unless it is a UID or a label, a reference can only match pods that have its key.
std::string index_key(const PodReference& reference);
std::vector<std::string> index_keys(const Pod& pod);

// Whether the reference is an IP address, or a DNS name that is derived from one.
bool refers_to_address(const PodReference& reference);

// The cause and remedy if no pod matched when the job started. `younger_pod` names one that
// matches now, or is empty.
std::string no_match_advice(const PodReference& reference, const std::string& younger_pod);

bool is_dns_label(const std::string& name);

}  // namespace ql3::kube
