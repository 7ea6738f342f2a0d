#include "client/process_probe.hpp"

#include "client/evidence/process/probe.hpp"
#include "client/evidence/combined_probe.hpp"
#include "client/evidence/embedded_probe.hpp"

namespace ql3 {

ProcessProbe::ProcessProbe(bool same_container)
    : probe_(std::make_shared<EmbeddedProbe>(
          combine_probes(make_process_probe(same_container), nullptr))) {}

ProbeAnswer ProcessProbe::judge(const Target& target, const ProbeCall& call) {
  return probe_->judge(target, call);
}

bool ProcessProbe::judge_page(std::span<const Target> page, const PageCall& call) {
  return probe_->judge_page(page, call);
}

}  // namespace ql3
