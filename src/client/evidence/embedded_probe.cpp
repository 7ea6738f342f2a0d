#include "client/evidence/embedded_probe.hpp"

#include <vector>

namespace ql3 {

ProbeAnswer EmbeddedProbe::judge(const Target& target, const ProbeCall& call) {
  const Worker worker = worker_of(target);
  return probe_->check({&worker, 1}, {memory_, std::nullopt, true, call.stop, call.timeout}).at(0);
}

bool EmbeddedProbe::judge_page(std::span<const Target> page, const PageCall& call) {
  std::vector<Worker> workers;
  workers.reserve(page.size());
  for (const Target& target : page) workers.push_back(worker_of(target));
  std::vector<ProbeAnswer> answers =
      probe_->check(workers, {memory_, std::nullopt, true, call.stop, call.timeout});
  for (std::size_t at = 0; at < answers.size() && !call.stop.stop_requested(); ++at) {
    call.answer(at, std::move(answers[at]));
  }
  return true;
}

}  // namespace ql3
