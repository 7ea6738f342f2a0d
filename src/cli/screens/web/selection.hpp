// The jobs that a form names, and what has become of them since it was shown.
#pragma once

#include "cli/oncall/job_store.hpp"
#include "cli/screens/web/http.hpp"

namespace ql3::cli::web {

// A form names a job as ATTEMPT:ID beside a field "kind", or as ATTEMPT:ID:KIND. The ID is encoded
// because browsers change line breaks.
std::string selection_of(const oncall::Job& job);
std::string selection_with_kind(const oncall::Job& job);
// They have only a kind, an ID and an attempt. Throws HttpError unless there are 1 to 100.
std::vector<oncall::Job> selected_jobs(const Fields& fields);

// A confirmation has a field "hold" for each job, or for the kind if the ID is empty, so that it
// acts only on the park or the pause that it has shown.
std::string hold_field(const std::string& kind, const std::string& id,
                       const std::optional<oncall::Hold>& hold);
// Whether the form has shown another hold than this one, or none.
bool has_other_hold(const Fields& fields, const std::string& kind, const std::string& id,
                    const std::optional<oncall::Hold>& hold);

// The source does not list a job during its crash delay, but the screens do. Such a job has this
// state unless it is parked, and its summary as its advice.
inline constexpr const char* delayed_state = "delayed";
bool is_delayed(const oncall::Job& job);
std::vector<oncall::Job> delayed_jobs(oncall::JobStore& store);
// A listed or a delayed job.
std::optional<oncall::Job> find_job(oncall::JobStore& store, const std::string& id);

}  // namespace ql3::cli::web
