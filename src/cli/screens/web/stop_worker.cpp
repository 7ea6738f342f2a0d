// The action "stop": ql3 requeue --stop-worker, without waiting for the worker's exit.
#include <fmt/format.h>

#include "cli/routing/request.hpp"
#include "cli/oncall/stop.hpp"
#include "cli/screens/web/values.hpp"

namespace ql3::cli::web {

namespace {

oncall::Job job_to_stop(const Fields& fields) {
  const std::vector<oncall::Job> selected = selected_jobs(fields);
  if (selected.size() != 1) throw HttpError(400, "Select exactly one job to stop its worker.");
  return selected.front();
}

// Under ql3 watch, a healthy job can leave the mirror at any pull, unless a request names it.
Values present_state(const Visit& visit, const oncall::Job& shown) {
  if (!watch::WatcherRequest(visit.connection, shown.kind, {shown.id}).wait()) {
    throw HttpError(504, "ql3 watch could not look up this job in the queue.");
  }
  oncall::JobStore& store = visit.stores.of(shown.kind);
  const auto job = find_job(store, shown.id);
  return job ? values_of(*job) : values_of_unlisted(store, shown.id);
}

Page stop_rejected(Values item, const std::string& result) {
  item.emplace("outcome", "Not changed: " + oncall::stop_result_text(result) + ".");
  return {"results", "Nothing was changed", {{"items", ValueList{item}}}, 409};
}

std::string typed_grace(const Fields& fields) {
  return fields.find("grace").value_or(to_text(oncall::default_stop_grace));
}

oncall::Prediction fate_after_stop(const Visit& visit, const oncall::Job& job) {
  return oncall::predict_fates(visit.stores.of(job.kind), {&job.id, 1}, oncall::Ending::stopped)
      .front();
}

}  // namespace

std::string grace_fault(const Fields& fields) {
  const std::string fault =
      duration_fault(typed_grace(fields), Milliseconds(0), oncall::stop_grace_max);
  return fault.empty() ? "" : "The grace period is invalid: " + fault + ".";
}

Page confirm_stop(const Visit& visit) {
  const oncall::Job shown = job_to_stop(visit.fields);
  Values item = present_state(visit, shown);
  if (is_delayed(shown)) return stop_rejected(item, "dead");
  oncall::JobStore& store = visit.stores.of(shown.kind);
  const oncall::StopReply plan = oncall::WorkerStop(store, shown).check();
  if (plan.result != "eligible") return stop_rejected(item, plan.result);

  const oncall::Prediction fate = fate_after_stop(visit, shown);
  add_fate(fate, oncall::stopped_job_text(fate), item);
  const stores::Bystanders others =
      stores::find_bystanders(visit.connection, store, plan, {&shown, 1});
  oncall::ShownFates fates;
  fates.add({&fate, 1});
  fates.add_bystanders(others.jobs);
  return {
      "confirm",
      "Stop worker",
      {{"consequence",
        fmt::format("Worker {} gets SIGTERM, and is killed after the grace period.", plan.worker)},
       {"items", ValueList{item}},
       {"workers", ValueList{values_of(others.heading(), others)}},
       {"grace", typed_grace(visit.fields)}},
      200,
      fates};
}

Page perform_stop(const Visit& visit) {
  const oncall::Job shown = job_to_stop(visit.fields);
  const Milliseconds grace = parse_duration(typed_grace(visit.fields)).value();
  Values item = present_state(visit, shown);
  // After the request, the job may have met its fate already.
  const oncall::Prediction fate = fate_after_stop(visit, shown);
  const oncall::StopReply reply = oncall::WorkerStop(visit.stores.of(shown.kind), shown)
                                      .request(visit.fields.require("reason"), grace);
  if (reply.result != "requested") return stop_rejected(item, reply.result);
  item.erase("state");
  item.emplace("outcome", "Requested: stop " + reply.worker + ".");
  item.insert_or_assign(
      "summary", fmt::format("The worker gets SIGTERM after its next renewal, unless this attempt "
                             "has ended by then, and is killed {} later. {}",
                             to_text(grace), oncall::stopped_job_text(fate)));
  return {"results", "Stop requested", {{"items", ValueList{item}}}};
}

}  // namespace ql3::cli::web
