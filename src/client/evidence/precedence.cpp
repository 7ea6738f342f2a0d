#include "client/evidence/precedence.hpp"

#include <utility>

namespace ql3 {

ProbeAnswer prevailing_answer(std::span<Evidence> evidence) {
  for (const EvidenceRank& rank : evidence_ranks) {
    for (Evidence& one : evidence) {
      if (one.sign == rank.sign && one.answer.verdict == rank.verdict) return std::move(one.answer);
    }
  }
  for (const bool out_of_reach : {false, true}) {
    for (Evidence& one : evidence) {
      if (one.answer.verdict != Verdict::unknown) continue;
      if (one.answer.host.empty() != out_of_reach) return std::move(one.answer);
    }
  }
  return no_answer("no probe applies to this worker");
}

}  // namespace ql3
