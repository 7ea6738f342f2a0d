#include "client/evidence/combined_probe.hpp"

#include <string>
#include <utility>
#include <vector>

#include "client/evidence/incarnation/evidence.hpp"
#include "client/evidence/process/rules.hpp"

namespace ql3 {

namespace {

bool evidence_is(const std::optional<ProbeAnswer>& answer, Verdict verdict) {
  return answer && answer->verdict == verdict;
}

class CombinedProbe final : public WorkerProbe {
 public:
  CombinedProbe(std::shared_ptr<WorkerProbe> process, std::shared_ptr<WorkerProbe> kubernetes)
      : process_(std::move(process)), kubernetes_(std::move(kubernetes)) {}

  std::string identity() const override {
    std::string names;
    for (const auto& probe : {kubernetes_, process_}) {
      if (!probe) continue;
      if (!names.empty()) names += " and ";
      names += probe->identity();
    }
    return names;
  }

  std::vector<ProbeAnswer> check(std::span<const Worker> workers, const WorkerCheck& how) override {
    std::vector<ProbeAnswer> processes, pods, answers;
    if (process_) processes = process_->check(workers, how);
    if (kubernetes_) pods = kubernetes_->check(workers, how);
    answers.reserve(workers.size());
    for (std::size_t at = 0; at < workers.size(); ++at) {
      WorkerEvidence evidence;
      if (process_) evidence.process = std::move(processes.at(at));
      if (kubernetes_) evidence.pod = std::move(pods.at(at));
      evidence.wrapper = incarnation_evidence(workers[at]);
      answers.push_back(combine_evidence(workers[at], evidence));
    }
    return answers;
  }

  std::string place() const override { return process_ ? process_->place() : std::string(); }

  std::shared_ptr<void> subscribe(std::function<void()> wake) override {
    auto handles = std::make_shared<std::vector<std::shared_ptr<void>>>();
    for (const auto& probe : {kubernetes_, process_}) {
      if (probe) handles->push_back(probe->subscribe(wake));
    }
    return handles;
  }

 private:
  const std::shared_ptr<WorkerProbe> process_;
  const std::shared_ptr<WorkerProbe> kubernetes_;
};

}  // namespace

ProbeAnswer combine_evidence(const Worker& worker, const WorkerEvidence& evidence) {
  const auto& [process, pod, wrapper] = evidence;
  if (evidence_is(process, Verdict::running)) return *process;

  // An observed exit of this very worker.
  const bool process_dead = evidence_is(process, Verdict::not_running);
  const bool wrapper_dead = evidence_is(wrapper, Verdict::not_running);
  if (wrapper_dead && worker.incarnation_state == "exited") return *wrapper;
  if (process_dead && is_exit_of_identified_process(*process)) return *process;

  if (evidence_is(pod, Verdict::running)) return *pod;
  if (process_dead) return *process;
  if (evidence_is(wrapper, Verdict::running)) return *wrapper;
  if (evidence_is(pod, Verdict::not_running)) return *pod;
  if (wrapper_dead) return *wrapper;

  // Every answer is unknown. The most useful reason comes from a source that can reach the worker.
  for (const auto* answer : {&wrapper, &pod, &process}) {
    if (*answer && (*answer)->host.empty()) return **answer;
  }
  for (const auto* answer : {&wrapper, &pod, &process}) {
    if (*answer) return **answer;
  }
  return no_answer("no probe applies to this worker");
}

std::shared_ptr<WorkerProbe> combine_probes(std::shared_ptr<WorkerProbe> process,
                                            std::shared_ptr<WorkerProbe> kubernetes) {
  return std::make_shared<CombinedProbe>(std::move(process), std::move(kubernetes));
}

}  // namespace ql3
