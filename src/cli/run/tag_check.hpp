// Warns if the worker's connections lack its tag, because its jobs are then unprotected.
#pragma once

#include <string>
#include <vector>

#include "cli/run/launch.hpp"
#include "cli/run/registry.hpp"

namespace ql3::cli::wrapper {

class TagCheck {
 public:
  TagCheck(const Launch& launch, Registry& registry) : launch_(launch), registry_(registry) {}

  // Call it after each renewal. It does nothing once the tag has arrived. Throws StoreError.
  void run(const std::vector<std::string>& tables);

 private:
  const Launch& launch_;
  Registry& registry_;
  bool arrived_ = false;
  bool warned_ = false;
  Clock::Time next_ = {};
};

}  // namespace ql3::cli::wrapper
