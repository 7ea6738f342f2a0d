// The jobs that ql3 has failed instead of requeueing them. No source lists them any more.
#pragma once

#include "cli/findings/finding.hpp"
#include "cli/oncall/queue_facts.hpp"

namespace ql3::cli::findings {

// The IDs of the last day, newest first, without jobs that were retried since. Throws StoreError.
std::vector<std::string> read_given_up(oncall::QueueFacts& facts, const presets::Queue& queue);

std::vector<Finding> examine_given_up(const std::string& kind, const std::vector<std::string>& ids);

// From the shared history. Throws StoreError.
oncall::Fates read_fates(Connection& queue, const watch::SourceName& source);

// "12 requeued, 1 failed", or an empty string if there are none.
std::string fates_text(const std::optional<oncall::Fates>& fates);

}  // namespace ql3::cli::findings
