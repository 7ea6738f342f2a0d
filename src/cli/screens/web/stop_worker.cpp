// The action "stop": ql3 requeue --stop-worker, without waiting for the worker's exit.
#include <fmt/format.h>

#include "cli/routing/request.hpp"
#include "cli/oncall/stop.hpp"
#include "cli/screens/web/values.hpp"

namespace ql3::cli::web {

namespace {

oncall::Job job_to_stop(const Fields& fields) {
  const std::vector<std::string> selected = fields.all("job");
  if (selected.size() != 1) throw HttpError(400, "Select exactly one job to stop its worker.");
  return parse_selection(fields.require("kind"), selected.front());
}

// Under ql3 watch, a healthy job can leave the mirror at any pull, unless a request names it.
Values present_state(const Visit& visit, const oncall::Job& shown) {
  if (!watch::WatcherRequest(visit.connection, shown.kind, {shown.id}).wait()) {
    throw HttpError(504, "ql3 watch could not look up this job in the queue.");
  }
  const auto job = visit.stores.of(shown.kind).find(shown.id);
  return job ? values_of(*job) : values_of_unlisted(shown.kind, shown.id);
}

Page stop_rejected(Values item, const std::string& result) {
  item.emplace("outcome", "Not changed: " + oncall::stop_result_text(result) + ".");
  return {"results", "Nothing was changed", {{"items", ValueList{item}}}, 409};
}

Milliseconds requested_grace(const Fields& fields) {
  const std::string text = fields.find("grace").value_or(to_text(oncall::default_stop_grace));
  const std::string fault = duration_fault(text, Milliseconds(0), oncall::stop_grace_max);
  if (!fault.empty()) throw HttpError(400, "The grace period is invalid: " + fault + ".");
  return parse_duration(text).value();
}

}  // namespace

Page confirm_stop(const Visit& visit) {
  const oncall::Job shown = job_to_stop(visit.fields);
  const Values item = present_state(visit, shown);
  const oncall::StopReply plan = oncall::WorkerStop(visit.stores.of(shown.kind), shown).check();
  if (plan.result != "eligible") return stop_rejected(item, plan.result);

  ValueList others;
  for (const std::string& id : plan.other_jobs) {
    others.emplace_back(Values{{"link", job_link(shown.kind, id)}, {"id", id}});
  }
  Values stop = {{"stopped_worker", plan.worker},
                 {"effect", oncall::other_jobs_text(plan)},
                 {"others", others},
                 {"grace", to_text(oncall::default_stop_grace)}};
  if (const auto unlisted = plan.other_count - std::ssize(plan.other_jobs); unlisted > 0) {
    stop.emplace("more", std::to_string(unlisted));
  }
  return {"confirm",
          "Stop worker",
          {{"consequence", "The worker gets SIGTERM, and is killed after the grace period. " +
                               oncall::stopped_job_text(plan)},
           {"items", ValueList{item}},
           {"stop", stop}}};
}

Page perform_stop(const Visit& visit) {
  const oncall::Job shown = job_to_stop(visit.fields);
  const Milliseconds grace = requested_grace(visit.fields);
  Values item = present_state(visit, shown);
  const oncall::StopReply reply = oncall::WorkerStop(visit.stores.of(shown.kind), shown)
                                      .request(visit.fields.require("reason"), grace);
  if (reply.result != "requested") return stop_rejected(item, reply.result);
  item.erase("state");
  item.emplace("outcome", "Requested: stop " + reply.worker + ".");
  item.insert_or_assign(
      "summary", fmt::format("The worker gets SIGTERM after its next renewal, unless this attempt "
                             "has ended by then, and is killed {} later. {}",
                             to_text(grace), oncall::stopped_job_text(reply)));
  return {"results", "Stop requested", {{"items", ValueList{item}}}};
}

}  // namespace ql3::cli::web
