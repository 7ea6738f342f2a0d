// A watcher may have better evidence than the wrappers, pauses of its own, or a rate limit. So a
// takeover outlasts the watcher, and needs --take-over: --yes is in every unit and image.
#pragma once

#include <string>
#include <vector>

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

// Throws std::invalid_argument if a watcher with this request would take a queue from the
// wrappers. Under --dry-run, it only warns. It changes nothing.
void refuse_takeover(const SetupRequest& request, bool bridged);

// Takes those of the kinds that the wrappers recover. Without `is_allowed`, it throws instead,
// because a setup can give them a queue while the watcher starts.
void take_over(const SetupRequest& request, const std::vector<std::string>& kinds, bool is_allowed);

}  // namespace ql3::cli::watch
