// The wording of waiting jobs, which doctor, status and the web page share.
#pragma once

#include "cli/inspect/waiting.hpp"

namespace ql3::cli::oncall {

struct WaitingFault {
  const char* state;  // "waiting" or "stranded"
  inspect::WaitingGroup group;
  std::string title;
  std::string reason;
  std::string fix;
  inspect::StallDoubt doubt = inspect::StallDoubt::none;
};

std::vector<WaitingFault> faults_of(const presets::Queue& queue, const inspect::Waiting& waiting);

// "200 jobs are due; the oldest has waited 12 min", or "no job is due".
std::string waiting_text(const inspect::WaitingGroup& group);

}  // namespace ql3::cli::oncall
