// Follows whether the worker's connections carry its tag, because otherwise its jobs are
// unprotected.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/run/launch.hpp"
#include "cli/run/registry.hpp"

namespace ql3::cli::wrapper {

class TagCheck {
 public:
  TagCheck(const Launch& launch, Registry& registry) : launch_(launch), registry_(registry) {}

  // Call it after each renewal. It does nothing once it has seen all that matters, and logs once
  // whether the tag has arrived. Throws StoreError.
  void run(TableGroup tables, bool is_pooled);

  bool has_arrived() const { return arrived_; }
  // Whether the worker was seen to keep a direct session open. Only then does it mean anything that
  // the worker has none: another worker may open a connection for each statement.
  bool keeps_session() const { return keeps_session_; }

 private:
  void look_for_tag(TableGroup tables, bool is_pooled);
  void announce_tag(TableGroup tables);
  void look_for_name(TableGroup tables);
  void report_arrival(const TaggedSessions& sessions, bool is_pooled);
  void report_absence(const TaggedSessions& sessions);

  const Launch& launch_;
  Registry& registry_;
  bool arrived_ = false;
  bool keeps_session_ = false;
  bool warned_ = false;
  std::optional<Clock::Time> announce_at_;
  std::set<std::string> obstacles_;  // those that were logged
  Clock::Time next_ = {};
  Clock::Length next_look_ = {};  // as an age of the wrapper
};

}  // namespace ql3::cli::wrapper
