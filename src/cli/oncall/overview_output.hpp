// The overview as terminal text and as JSON.
#pragma once

#include <nlohmann/json_fwd.hpp>

#include "cli/oncall/overview.hpp"

namespace ql3::cli::oncall {

void print_counts(const Overview& overview);
// Leaves out dispatches, for which ql3 status has sections.
void print_job_problems(const Overview& overview, const std::string& dsn);

// The oldest jobs of each kind, and how to stop one that may be stuck.
void print_oldest_jobs(const Overview& overview, const std::string& dsn);

nlohmann::ordered_json jobs_json(const std::vector<Job>& jobs);

// Adds the keys "jobs", "attention" and "attention_capped".
void add_overview(nlohmann::ordered_json& json, const Overview& overview);

}  // namespace ql3::cli::oncall
