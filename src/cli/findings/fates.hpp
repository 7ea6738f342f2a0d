// What has become of the jobs that ql3 has recovered.
#pragma once

#include "cli/findings/finding.hpp"
#include "cli/oncall/queue_facts.hpp"

namespace ql3::cli::findings {

// It is a failure if ql3 has failed a job within the last `fails_for` seconds. Throws StoreError.
std::vector<Finding> examine_given_up(inspect::QueueReader& reader, const presets::Queue& queue,
                                      oncall::Seconds fails_for);

std::vector<Finding> examine_postponed(const std::string& kind,
                                       std::vector<oncall::PostponedJob> jobs);

// Names the first few jobs, each with the time of its failure.
std::string given_up_text(std::span<const oncall::GivenUpJob> jobs);

// From the shared history. Throws StoreError.
oncall::Fates read_fates(Connection& queue, const watch::SourceName& source);

// "12 requeued, 1 failed", or an empty string if there are none.
std::string fates_text(const std::optional<oncall::Fates>& fates);

}  // namespace ql3::cli::findings
