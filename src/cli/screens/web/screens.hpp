// The screens of ql3 web. See docs/3-operate/web.md.
#pragma once

#include "cli/findings/examiner.hpp"
#include "cli/oncall/dispatches.hpp"
#include "cli/oncall/jobs.hpp"
#include "cli/oncall/stores/job_stores.hpp"
#include "cli/screens/web/page.hpp"

namespace ql3::cli::web {

struct Visit {
  Connection& connection;  // for dispatches, and for a watcher's copy of its queue
  stores::JobStores& stores;
  const Fields& fields;
  const std::string& dsn;  // for suggested commands
  findings::Examiner& examiner;
  bool can_act;
};

// ql3 watch mirrors a healthy job only on request.
void mirror_jobs(const Visit& visit, const std::string& kind, const std::vector<std::string>& ids);

Page overview_screen(const Visit& visit);
Page jobs_screen(const Visit& visit);
Page workers_screen(const Visit& visit);
Page job_screen(const Visit& visit);
Page dispatches_screen(const Visit& visit);
Page dispatch_screen(const Visit& visit);
Page search_screen(const Visit& visit);

// An action takes two POST requests: the first only asks for a reason.
Page confirm_action(const Visit& visit);
Page perform_action(const Visit& visit);
Page confirm_job_action(const Visit& visit);
Page perform_job_action(const Visit& visit);
Page confirm_pause_action(const Visit& visit);
Page perform_pause_action(const Visit& visit);
// A sentence, or an empty string if the grace period is valid.
std::string grace_fault(const Fields& fields);
Page confirm_stop(const Visit& visit);
Page perform_stop(const Visit& visit);
bool is_dispatch_action(const std::string& name);
Page confirm_dispatch_action(const Visit& visit);
Page perform_dispatch_action(const Visit& visit);
// One for each command that ql3 explain suggests.
ValueList attempt_buttons(const oncall::Attempt& attempt);

}  // namespace ql3::cli::web
