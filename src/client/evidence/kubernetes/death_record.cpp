#include "client/evidence/kubernetes/death_record.hpp"

#include <nlohmann/json.hpp>

#include "client/worker/answers.hpp"

namespace ql3::kube {

std::string describe_death(const Worker& worker, const PodSighting& ended,
                           const std::string& finding,
                           const std::vector<NamespaceFacts>& namespaces) {
  nlohmann::json evidence = {
      {"namespace", ended.name_space}, {"pod", worker.pod}, {"seen", finding}};
  if (ended.uid != never_seen_uid) {
    evidence["pod_uid"] = ended.uid;
    evidence["node"] = ended.node;
  }
  for (const NamespaceFacts& space : namespaces) {
    for (const PodPtr& pod : space.pods) {
      if (pod->uid != ended.uid) continue;
      evidence["phase"] = pod->phase;
      for (const Container& container : pod->containers) {
        evidence["containers"][container.name] = container.summary;
      }
    }
  }
  return lenient_dump(evidence);
}

}  // namespace ql3::kube
