// Template values that several screens use.
#pragma once

#include "cli/screens/web/screens.hpp"

namespace ql3::cli::web {

std::string job_link(const std::string& kind, const std::string& id);

// Both have link, name, state and summary.
Values values_of(const oncall::Job& job);
Values values_of(const oncall::Attempt& attempt);
Values values_of_unlisted(const std::string& kind, const std::string& id);
// The same, with what ql3 remembers of the job.
Values values_of_unlisted(oncall::JobStore& store, const std::string& id);

// For the template "halt_list".
ValueList values_of(const std::vector<oncall::Halt>& halts, const std::string& dsn);

inline constexpr const char* capped_request_text =
    "A request with more than 100 attempts has finished ones that are not listed.";

// A form names a job as ATTEMPT:ID. The id is encoded because browsers change line breaks.
oncall::Job parse_selection(const std::string& kind, const std::string& selection);

}  // namespace ql3::cli::web
