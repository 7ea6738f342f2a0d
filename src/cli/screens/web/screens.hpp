// The screens of ql3 web. See docs/3-operate/web.md.
#pragma once

#include "cli/findings/examiner.hpp"
#include "cli/oncall/dispatches.hpp"
#include "cli/oncall/jobs.hpp"
#include "cli/oncall/stores/job_stores.hpp"
#include "cli/screens/web/page.hpp"

namespace ql3::cli::web {

inline constexpr std::size_t jobs_per_page = 100;

struct Visit {
  Connection& connection;  // for dispatches, and for a watcher's copy of its queue
  stores::JobStores& stores;
  const Fields& fields;
  const std::string& dsn;  // for suggested commands
  findings::Examiner& examiner;
};

// Also finds a healthy job that ql3 watch has not mirrored.
std::optional<oncall::Job> find_job(const Visit& visit, const std::string& kind,
                                    const std::string& id);

Page overview_screen(const Visit& visit);
Page jobs_screen(const Visit& visit);
Page workers_screen(const Visit& visit);
Page job_screen(const Visit& visit);
Page dispatch_screen(const Visit& visit);
Page search_screen(const Visit& visit);

// An action takes two POST requests: the first only asks for a reason.
Page confirm_action(const Visit& visit);
Page perform_action(const Visit& visit);
Page confirm_stop(const Visit& visit, const ValueList& hidden);
Page perform_stop(const Visit& visit);

}  // namespace ql3::cli::web
