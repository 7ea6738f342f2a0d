// Logs a condition once, for as long as every round of renewals meets it again.
#pragma once

#include <set>
#include <string>
#include <utility>

#include "cli/base/log.hpp"

namespace ql3::cli::wrapper {

class RoundWarnings {
 public:
  void begin_round() { previous_ = std::exchange(current_, {}); }

  void warn(const std::string& message) {
    if (current_.insert(message).second && !previous_.contains(message)) log::warn("{}", message);
  }

  bool has_any() const { return !current_.empty(); }
  bool had_any() const { return !previous_.empty(); }

 private:
  std::set<std::string> current_;
  std::set<std::string> previous_;
};

}  // namespace ql3::cli::wrapper
