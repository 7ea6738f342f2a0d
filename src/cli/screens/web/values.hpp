// Template values that several screens use.
#pragma once

#include "cli/oncall/stores/bystanders.hpp"
#include "cli/screens/web/screens.hpp"
#include "cli/screens/web/selection.hpp"

namespace ql3::cli::web {

std::string job_link(const std::string& kind, const std::string& id);

// Both have link, name, state and summary.
Values values_of(const oncall::Job& job);
Values values_of(const oncall::Attempt& attempt);
Values values_of_unlisted(const std::string& kind, const std::string& id);
// The same, with a summary of what ql3 remembers of the job.
Values values_of_unlisted(oncall::JobStore& store, const std::string& id);

// For the template "halt_list".
ValueList values_of(const std::vector<oncall::Halt>& halts, const std::string& dsn);

inline constexpr const char* capped_request_text =
    "A request with more than 100 attempts has finished ones that are not listed.";

// For the template "confirm": a job's fate, and a worker with the fates of its other jobs.
void add_fate(const oncall::Prediction& prediction, const std::string& sentence, Values& item);
Values values_of(const std::string& heading, const stores::Bystanders& bystanders);

}  // namespace ql3::cli::web
