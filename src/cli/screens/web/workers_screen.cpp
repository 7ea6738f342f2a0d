// The list of workers.
#include "cli/oncall/overview.hpp"
#include "cli/screens/web/values.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::size_t workers_shown_max = 500;

Values worker_values(const oncall::WorkerSummary& worker) {
  QueryFields jobs = {{"kind", worker.kind}, {"unrecorded", "1"}};
  if (worker.label.is_recorded()) jobs = {{"kind", worker.kind}, {"host", worker.label.name}};
  jobs["worker"] = worker.label.key();
  ValueList oldest;
  for (const oncall::Job& job : worker.oldest) oldest.emplace_back(values_of(job));
  return {{"worker", worker.label.name},
          {"kind", worker.kind},
          {"host", worker.host.empty() ? "not recorded" : worker.host},
          {"state", worker.state},
          {"evidence", worker.evidence},
          {"checked", oncall::ago(worker.check_age)},
          {"count", oncall::counted(worker.jobs, "job")},
          {"all", link_to("/jobs", jobs)},
          {"oldest", oldest}};
}

}  // namespace

Page workers_screen(const Visit& visit) {
  const oncall::WorkerList list = visit.stores.read_workers(visit.fields.find("kind"));
  ValueList gaps(list.gaps.begin(), list.gaps.end());
  gaps.insert(gaps.end(), list.others.begin(), list.others.end());
  ValueList workers;
  for (const oncall::WorkerSummary& worker : list.workers) {
    if (workers.size() == workers_shown_max) {
      gaps.emplace_back("The list is capped; ql3 workers has the rest.");
      break;
    }
    workers.emplace_back(worker_values(worker));
  }
  return {"workers", "Workers", {{"workers", workers}, {"gaps", gaps}}};
}

}  // namespace ql3::cli::web
