// The probe that asks Kubernetes for a pod: `kubernetes:`.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "client/export.hpp"
#include "client/probe.hpp"

namespace ql3 {

struct KubernetesOptions {
  // Of the pods, where the row doesn't say one. Empty: the one that this process runs in.
  // Several namespaces are separated by commas.
  std::string name_space;
  // The worker's container. Empty: all of a pod must be gone before the worker is.
  std::string container;
  // The API server, its authorities (PEM) and a file with a token. Empty: those that Kubernetes
  // gives every pod.
  std::string server;
  std::string ca_file;
  std::string token_file;
};

// Watches the pods of its namespaces on background threads; docs/5-extend/probes.md has the rules.
// It keeps its sightings in memory, so a pod that vanished before this object first saw it is
// unknown.
class QL3_API KubernetesProbe final : public Probe {
 public:
  // std::invalid_argument when there is no server to ask, or a file cannot be read.
  // `all_workers` asserts that every worker is a pod of these namespaces, so that absence needs no
  // sighting.
  explicit KubernetesProbe(KubernetesOptions options = {}, bool all_workers = false);

  std::string identity() const override { return "kubernetes"; }
  ProbeAnswer judge(const Target& target, const ProbeCall& call) override;
  bool judge_page(std::span<const Target> page, const PageCall& call) override;

 private:
  std::shared_ptr<Probe> probe_;
};

}  // namespace ql3
