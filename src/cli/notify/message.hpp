// The JSON that --notify posts.
#pragma once

#include <string>
#include <vector>

#include "cli/notify/attention.hpp"

namespace ql3::cli::notify {

struct Changes {
  std::vector<Cause> started;
  std::vector<Cause> ended;
  std::size_t open = 0;  // the causes that remain
};

// Its field "text" is safe for Slack and for the chat services that accept Slack's format.
std::string message_json(const std::string& watcher, const Changes& changes);

}  // namespace ql3::cli::notify
