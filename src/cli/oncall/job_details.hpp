// The type and age of a job, and what else its source tells an operator.
#pragma once

#include <span>

#include "cli/oncall/jobs.hpp"

namespace ql3::cli::oncall {

// `columns` is a JSON object with those of core/job_columns.hpp.
void set_details(Job& job, const std::string& columns);

// The jobs are of one kind. One that has ended or cannot be read stays as it is.
void add_details(Connection& connection, std::span<Job> jobs);

// "42 (send_invoice)", or "42".
std::string name_of(const Job& job);
// "9 h 2 min", "at least 5 min", or "unknown".
std::string age_text(const Job& job);
// What the queue itself records: "worker 17, last heartbeat 3 min ago", or an empty string.
std::string own_record_text(const Job& job);
// "42 (send_invoice, 9 h 2 min)".
std::string name_and_age(const Job& job);

// A sentence about a stray character that may be why no job has this id; otherwise empty.
std::string id_hint(const std::string& id);

}  // namespace ql3::cli::oncall
