#include "client/evidence/kubernetes/facts.hpp"

#include <nlohmann/json.hpp>

#include "client/worker/answers.hpp"

namespace ql3::kube {

Sighting to_sighting(const PodSighting& seen) {
  nlohmann::json facts = {
      {"cluster", seen.cluster},   {"namespace", seen.name_space}, {"pod", seen.name},
      {"node", seen.node},         {"unique", seen.unique},        {"began", seen.began.count()},
      {"skew", seen.skew.count()}, {"seen", seen.seen.count()},    {"stopped", seen.stopped}};
  facts["grace"] = seen.grace.count();
  if (seen.gone) facts["gone"] = seen.gone->count();
  if (seen.node_informed) facts["node_informed"] = seen.node_informed->count();
  return {seen.uid, lenient_dump(facts)};
}

std::optional<PodSighting> pod_sighting_of(const Sighting& sighting) {
  try {
    const auto facts = nlohmann::json::parse(sighting.facts);
    const auto time = [&](const char* key) { return UnixTime(facts.at(key).get<std::int64_t>()); };
    PodSighting seen;
    seen.uid = sighting.place;
    facts.at("cluster").get_to(seen.cluster);
    facts.at("namespace").get_to(seen.name_space);
    facts.at("pod").get_to(seen.name);
    facts.at("node").get_to(seen.node);
    facts.at("unique").get_to(seen.unique);
    facts.at("stopped").get_to(seen.stopped);
    seen.began = time("began");
    seen.skew = time("skew");
    seen.seen = time("seen");
    if (facts.contains("gone")) seen.gone = time("gone");
    // Release 1.1.0 did not record these.
    if (facts.contains("grace")) seen.grace = time("grace");
    if (facts.contains("node_informed")) seen.node_informed = time("node_informed");
    return seen;
  } catch (const nlohmann::json::exception&) {
    return std::nullopt;
  }
}

}  // namespace ql3::kube
