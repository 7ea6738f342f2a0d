// Every pass ends by reading the sources, to learn whether jobs remain. During a backlog, dozens of
// passes a second would get the same answer.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "client/candidates.hpp"

namespace ql3::cli {

// While `has_backlog` holds, it repeats an observation that listed jobs, for up to half a second.
// It never repeats one that could make a pass report that nothing remains.
class BacklogObserver final : public CandidateSource {
 public:
  BacklogObserver(CandidateSource& source, std::function<bool()> has_backlog, const Clock& clock)
      : source_(source), has_backlog_(std::move(has_backlog)), clock_(clock) {}

  Observation observe(int page_size, const std::vector<std::string>& kinds,
                      Clock::Length limit) override;
  std::optional<TargetState> observe_one(const std::string& kind, const std::string& id,
                                         const ClaimToken* token, Clock::Length limit) override {
    return source_.observe_one(kind, id, token, limit);
  }

 private:
  CandidateSource& source_;
  const std::function<bool()> has_backlog_;
  const Clock& clock_;
  Observation last_;
  Clock::Time expires_;
};

}  // namespace ql3::cli
