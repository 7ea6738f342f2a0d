// A report as terminal text and as JSON.
#pragma once

#include <nlohmann/json.hpp>

#include "cli/findings/finding.hpp"

namespace ql3::cli::findings {

// A finding's line. If that would be long, the fix gets a second one.
std::string with_fix(const std::string& cause, const std::string& fix);

void print_counts(const oncall::Overview& overview);
// What needs attention, and the warnings. It leaves out dispatches, for which there are sections.
void print_attention(const Report& report, const std::string& dsn);

// The oldest jobs of each kind, and how to stop one that may be stuck.
void print_oldest_jobs(const oncall::Overview& overview, const std::string& dsn);

using Json = nlohmann::ordered_json;
inline Json or_null(const std::string& text) { return text.empty() ? Json() : Json(text); }
inline Json or_null(std::optional<std::int64_t> number) { return number ? Json(*number) : Json(); }

Json jobs_json(const std::vector<oncall::Job>& jobs);

// Adds the keys "jobs", "attention", "warnings", "attention_capped" and "postponed".
void add_report(Json& json, const Report& report);

}  // namespace ql3::cli::findings
