// The message that --notify posts.
#pragma once

#include <stop_token>
#include <string>
#include <vector>

#include "cli/supervise/notify/attention.hpp"
#include "client/probe/exchange.hpp"

namespace ql3::cli::notify {

struct Changes {
  std::vector<Cause> started;
  std::vector<Cause> ended;
  std::size_t open = 0;         // the causes that remain
  bool misses_a_queue = false;  // one belongs to another role
  bool has_postponed_jobs = false;
};

// Its field "text" is safe for Slack and for the chat services that accept Slack's format. The
// answer's fault is empty if it was delivered.
HttpAnswer post_message(const std::string& url, const std::string& sender, const Changes& changes,
                        const std::stop_token& stop);

}  // namespace ql3::cli::notify
