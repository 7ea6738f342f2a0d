// The sentence that the log has for the end of a job's claim.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "client/supervisor.hpp"

namespace ql3::cli {

// What a transition did with a job. `unreported` means that it may or may not run again.
enum class JobFate { unreported, requeued, delayed, failed, cancelled, waiting };

// What is known of a job besides its report.
struct JobFacts {
  // The source's additional columns and the probe's evidence: JSON objects, or empty.
  std::string columns;
  std::string evidence;
  JobFate fate = JobFate::unreported;
};

// For example "requeued river job 42 (send_invoice): its worker on web-3 was killed by signal 9".
std::string describe_job_event(const TargetReport& report, const JobFacts& facts);

// The rule of each job that a pass has concluded on a presumption, by kind and id.
using Presumptions = std::map<std::pair<std::string, std::string>, std::string>;

// "closed", "silent" or "unstated" if the evidence is a presumption, and otherwise empty.
std::string presumption_rule_in(const std::string& evidence);

}  // namespace ql3::cli
