// Requeue, release and park, for the selected jobs of any kinds.
#include <map>

#include "cli/oncall/table_jobs.hpp"
#include "cli/routing/request.hpp"
#include "cli/screens/web/action_report.hpp"
#include "cli/screens/web/values.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

struct JobAction {
  std::string_view name;
  const char* title;
  const char* consequence;
};

constexpr JobAction job_actions[] = {
    {"requeue", "Requeue",
     "Make sure that the worker has stopped. If it is still running, the job will run twice."},
    {"release", "Release",
     "ql3 checks the job again at once, and recovers it if its worker is dead."},
    {"park", "Park", "ql3 skips a parked job, even if its worker dies."}};

const JobAction& requested_job_action(const Fields& fields) {
  const auto* const found =
      std::ranges::find(job_actions, fields.require("action"), &JobAction::name);
  if (found == std::end(job_actions)) throw HttpError(400, "This action does not exist.");
  return *found;
}

std::map<std::string, std::vector<oncall::Job>> selection_by_kind(const Fields& fields) {
  std::map<std::string, std::vector<oncall::Job>> kinds;
  for (const oncall::Job& job : selected_jobs(fields)) kinds[job.kind].push_back(job);
  return kinds;
}

std::vector<std::string> ids_of(std::span<const oncall::Job> jobs) {
  std::vector<std::string> ids(jobs.size());
  std::ranges::transform(jobs, ids.begin(), &oncall::Job::id);
  return ids;
}

void add_park(const std::optional<oncall::Hold>& park, Values& item) {
  if (park) item.emplace("hold", "It is parked: " + park->text());
}

// A selected job as it is now.
struct PresentJob {
  std::optional<oncall::Job> job;
  std::optional<oncall::Hold> park;
  bool is_stale = true;
};

// Every check changes the version, so the attempt and the park decide whether the form is stale.
PresentJob look_again(oncall::JobStore& store, const oncall::Job& shown, const Fields& fields) {
  PresentJob now{find_job(store, shown.id), {}};
  if (now.job && now.job->state == "parked") now.park = store.hold_of(shown.id);
  now.is_stale = !now.job || now.job->attempt != shown.attempt ||
                 has_other_hold(fields, shown.kind, shown.id, now.park);
  return now;
}

// Why the action does not apply to the job. Empty if it does.
std::string obstacle_on_page(const JobAction& action, oncall::JobStore& store,
                             const oncall::Job& job) {
  if (action.name == "release") return oncall::obstacle_to_release(store, job.id);
  if (!is_delayed(job)) return {};
  if (action.name == "requeue") return job.reason;
  if (action.name == "park" && !store.parks_delayed_jobs())
    return oncall::park_rejection_text(job.id, job.reason);
  return {};
}

class JobConfirmation {
 public:
  JobConfirmation(const Visit& visit, const JobAction& action) : visit_(visit), action_(action) {}

  void add_kind(oncall::JobStore& store, const std::vector<oncall::Job>& selected) {
    watch::WatcherRequest(visit_.connection, store.kind(), ids_of(selected)).wait();
    std::map<std::string, Values> items;
    std::vector<oncall::Job> affected;
    for (const oncall::Job& shown : selected) {
      const PresentJob now = look_again(store, shown, visit_.fields);
      Values& item = items[shown.id] =
          now.job ? values_of(*now.job) : values_of_unlisted(store, shown.id);
      item.emplace("stale", now.is_stale);
      add_park(now.park, item);
      holds_.emplace_back(hold_field(shown.kind, shown.id, now.park));
      if (now.is_stale || !now.job) continue;
      if (const std::string obstacle = obstacle_on_page(action_, store, *now.job);
          !obstacle.empty()) {
        item.insert({{"fate", "It will be skipped: " + obstacle + "."}, {"fate_name", "left"}});
      } else {
        affected.push_back(*now.job);
      }
    }
    if (action_.name != "park" && !affected.empty()) add_fates(store, affected, items);
    affected_.insert(affected_.end(), affected.begin(), affected.end());
    for (const oncall::Job& shown : selected) items_.emplace_back(items.at(shown.id));
  }

  Page page() {
    ValueList workers;
    std::vector<stores::FencedWorker> fenced;
    if (action_.name == "requeue")
      fenced = stores::find_fenced_workers(visit_.connection, visit_.stores, affected_);
    for (const stores::FencedWorker& worker : fenced) {
      workers.emplace_back(values_of(worker.notice, worker.bystanders));
      fates_.add_bystanders(worker.bystanders.jobs);
    }
    Page page{"confirm",
              action_.title,
              {{"consequence", action_.consequence},
               {"items", items_},
               {"holds", holds_},
               {"workers", workers},
               {"is_futile", affected_.empty()},
               {"offers_force", offers_force_}}};
    if (action_.name != "park") page.fates = fates_;
    return page;
  }

 private:
  void add_fates(oncall::JobStore& store, const std::vector<oncall::Job>& jobs,
                 std::map<std::string, Values>& items) {
    const bool requeues = action_.name == "requeue";
    const auto predictions =
        requeues ? oncall::predict_fates(store, ids_of(jobs), oncall::Ending::requeue)
                 : oncall::predict_releases(store, ids_of(jobs));
    for (std::size_t at = 0; at < jobs.size(); ++at) {
      const bool needs_force = requeues && jobs[at].needs_force;
      const char* const condition = needs_force ? "If you tick the box below, " : "";
      add_fate(predictions[at], condition + predictions[at].text + ".", items.at(jobs[at].id));
      offers_force_ |= needs_force;
    }
    fates_.add(predictions);
  }

  const Visit& visit_;
  const JobAction& action_;
  ValueList items_;
  ValueList holds_;
  std::vector<oncall::Job> affected_;
  oncall::ShownFates fates_;
  bool offers_force_ = false;
};

std::string change_park(oncall::JobStore& store, const oncall::Job& job,
                        const std::optional<oncall::Hold>& park, bool parks,
                        const std::string& reason) {
  if (!parks && park) return store.end_hold(job.id, park->token, reason) ? "released" : "stale";
  oncall::Target target{job.id, job.version};
  store.set_parked({&target, 1}, parks, reason);
  return target.result;
}

// A requeue that may follow leaves the item eligible.
void act_on_job(oncall::JobStore& store, const Fields& fields, const JobAction& action,
                oncall::Requeue& item) {
  const PresentJob now = look_again(store, item.job, fields);
  if (now.is_stale || !now.job) {
    item.result = "stale";
    return;
  }
  item.job = *now.job;
  item.problem = obstacle_on_page(action, store, item.job);
  if (!item.problem.empty()) {
    item.result = "failed";
  } else if (action.name != "requeue") {
    const bool parks = action.name == "park";
    item.result = change_park(store, item.job, now.park, parks, fields.require("reason"));
  } else if (item.job.needs_force && fields.find("force") != "yes") {
    item.result = item.job.was_alive() ? "alive" : "unchecked";
  }
}

bool is_refusal_of_server(const StoreError& error) {
  return !error.server().message.empty() && error.code() != StoreCode::shutting_down;
}

std::vector<oncall::Requeue> act_on_jobs(oncall::JobStore& store, const Fields& fields,
                                         const JobAction& action,
                                         const std::vector<oncall::Job>& selected) {
  std::vector<oncall::Requeue> items;
  for (const oncall::Job& shown : selected) {
    oncall::Requeue& item = items.emplace_back(oncall::Requeue{shown});
    try {
      act_on_job(store, fields, action, item);
    } catch (const StoreError& error) {
      if (!is_refusal_of_server(error) || error.code() == StoreCode::denied) throw;
      item.result = "failed";
      item.problem = error.server().message;
    }
  }
  if (action.name == "requeue")
    store.requeue(items, fields.require("reason"), fields.find("force") == "yes");
  return items;
}

// The action is over, so a queue that cannot be read must not hide its result.
Values state_after_action(oncall::JobStore& store, const std::string& id) {
  try {
    const auto job = find_job(store, id);
    Values item = job ? values_of(*job) : values_of_unlisted(store, id);
    if (job && job->state == "parked") add_park(store.hold_of(id), item);
    return item;
  } catch (const StoreError&) {
    return values_of_unlisted(store.kind(), id);
  }
}

void perform_on_kind(const Visit& visit, const JobAction& action, const std::string& kind,
                     const std::vector<oncall::Job>& selected, ActionReport& report) {
  watch::WatcherRequest(visit.connection, kind, ids_of(selected)).wait();
  oncall::JobStore& store = visit.stores.of(kind);
  const auto results = act_on_jobs(store, visit.fields, action, selected);
  const bool stored =
      action.name == "requeue" || watch::WatcherRequest(visit.connection, kind).wait();
  for (const auto& [job, result, problem] : results) {
    const std::string rejection = problem.empty() ? oncall::rejection_text(result, job) : problem;
    if (result == "discarded") {
      report.add_discarded(state_after_action(store, job.id));
    } else if (result == "in_doubt" || (!stored && rejection.empty())) {
      report.add_unconfirmed(values_of_unlisted(kind, job.id));
    } else {
      report.add(state_after_action(store, job.id), result, rejection);
    }
  }
}

}  // namespace

Page confirm_job_action(const Visit& visit) {
  JobConfirmation confirmation(visit, requested_job_action(visit.fields));
  for (const auto& [kind, selected] : selection_by_kind(visit.fields))
    confirmation.add_kind(visit.stores.of(kind), selected);
  return confirmation.page();
}

Page perform_job_action(const Visit& visit) {
  const JobAction& action = requested_job_action(visit.fields);
  const auto kinds = selection_by_kind(visit.fields);
  ActionReport report;
  for (const auto& [kind, selected] : kinds) {
    try {
      perform_on_kind(visit, action, kind, selected, report);
    } catch (const StoreError& error) {
      // A login may lack the privileges for one kind, which must not hide the others' results.
      const bool is_closed =
          error.code() == StoreCode::denied || error.code() == StoreCode::unknown_kind;
      if (kinds.size() == 1 || !is_closed) throw;
      for (const oncall::Job& job : selected) {
        Values item = values_of_unlisted(kind, job.id);
        item.erase("state");
        report.add(item, "failed", error.server().message);
      }
    }
  }
  return report.page();
}

}  // namespace ql3::cli::web
