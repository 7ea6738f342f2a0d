#include "client/kubernetes_probe.hpp"

#include <utility>

#include "client/evidence/kubernetes/probe.hpp"
#include "client/evidence/combined_probe.hpp"
#include "client/evidence/embedded_probe.hpp"

namespace ql3 {

KubernetesProbe::KubernetesProbe(KubernetesOptions options, bool all_workers) {
  auto cluster = kube::open_cluster(
      {std::move(options.server), std::move(options.ca_file), std::move(options.token_file)}, {});
  auto pods = kube::make_probe(std::move(cluster),
                               kube::parse_scopes(options.name_space + '/' + options.container),
                               all_workers);
  probe_ = std::make_shared<EmbeddedProbe>(combine_probes(nullptr, std::move(pods)));
}

ProbeAnswer KubernetesProbe::judge(const Target& target, const ProbeCall& call) {
  return probe_->judge(target, call);
}

bool KubernetesProbe::judge_page(std::span<const Target> page, const PageCall& call) {
  return probe_->judge_page(page, call);
}

}  // namespace ql3
