// Confirming and performing an operator's action.
#include "cli/routing/request.hpp"
#include "cli/screens/web/values.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

enum class ActionScope { jobs, attempt, kind, dispatching };

struct WebAction {
  std::string_view name;
  ActionScope scope;
  const char* title;
  const char* consequence;
};

constexpr const char* override_consequence =
    "Check the external system first. This only records the outcome: nothing is sent again.";

constexpr WebAction web_actions[] = {
    {"requeue", ActionScope::jobs, "Requeue",
     "Make sure that the worker has stopped. If it is still running, the job will run twice."},
    {"release", ActionScope::jobs, "Check again",
     "Ends parking or a retry delay. ql3 requeues the job only if its worker is dead."},
    {"park", ActionScope::jobs, "Park", "ql3 skips a parked job, even if its worker dies."},
    {"succeeded", ActionScope::attempt, "Record as succeeded", override_consequence},
    {"failed", ActionScope::attempt, "Record as failed", override_consequence},
    {"not_sent", ActionScope::attempt, "Record as not sent", override_consequence},
    {"unknown", ActionScope::attempt, "Record as unknown", override_consequence},
    {"pause", ActionScope::kind, "Pause recovery",
     "No job of this kind is requeued until you resume."},
    {"resume", ActionScope::kind, "Resume recovery",
     "ql3 requeues the jobs of dead workers again."},
    {"halt", ActionScope::dispatching, "Halt dispatch",
     "No new action is permitted until you run ql3 unhalt-dispatch."}};

const WebAction& requested_action(const Fields& fields) {
  for (const WebAction& action : web_actions) {
    if (action.name == fields.require("action")) return action;
  }
  throw HttpError(400, "This action does not exist.");
}

std::vector<oncall::Job> selected_jobs(const Fields& fields) {
  std::vector<oncall::Job> jobs;
  for (const std::string& each : fields.all("job"))
    jobs.push_back(parse_selection(fields.require("kind"), each));
  if (jobs.empty() || jobs.size() > jobs_per_page)
    throw HttpError(400, "Select between 1 and 100 jobs.");
  return jobs;
}

// The current state of what an action other than on jobs applies to.
Values action_subject(const Visit& visit, const WebAction& action) {
  if (action.scope != ActionScope::attempt) {
    return {{"link", "./"},
            {"name",
             action.scope == ActionScope::kind ? visit.fields.require("kind") : "All dispatches"}};
  }
  const auto attempts = oncall::find_attempts(visit.connection, visit.fields.require("attempt"));
  if (attempts.empty()) throw HttpError(404, "This dispatch attempt is not stored.");
  return values_of(attempts.front());
}

std::string act_on_subject(const Visit& visit, const WebAction& action) {
  const Fields& fields = visit.fields;
  const auto run = [&](const char* statement, std::vector<Parameter> parameters) {
    parameters.emplace_back(fields.require("reason"));
    return oncall::fetch(visit.connection, statement, parameters).at(0)[0];
  };
  if (action.scope == ActionScope::kind) {
    const bool has_changed = visit.stores.of(fields.require("kind"))
                                 .set_paused(action.name == "pause", fields.require("reason"));
    return has_changed ? std::string(action.name) + "d" : "unchanged";
  }
  if (action.name == "halt") {
    // A form that is submitted twice must not leave two halts to end.
    return run(
        "SELECT CASE WHEN EXISTS (SELECT FROM ql3.dispatch_halted WHERE reason = $1::text)"
        " THEN 'unchanged' ELSE 'halted as ' || ql3.ql3_halt_dispatch($1::text)::text END",
        {});
  }
  return run(oncall::override_statement,
             {fields.require("attempt"), fields.require("state"), std::string(action.name)});
}

class ActionReport {
 public:
  void add(Values item, const std::string& result, const std::string& rejection) {
    if (rejection.empty()) ++succeeded_;
    item.emplace("outcome",
                 rejection.empty() ? "Done: " + result + "." : "Not changed: " + rejection + ".");
    items_.emplace_back(item);
  }

  void add_discarded(Values item) {
    ++discarded_;
    item.emplace("outcome", "Not requeued: " + oncall::rejection_text("discarded") + ".");
    items_.emplace_back(item);
  }

  // The control database of ql3 watch has the change, but the queue's database may not.
  void add_unconfirmed(Values item) {
    unconfirmed_ = true;
    item.insert_or_assign("summary", "It may still take effect. Check before you repeat it.");
    item.erase("state");
    item.emplace("outcome", "The queue's database has not confirmed this.");
    items_.emplace_back(item);
  }

  Page page() const {
    if (unconfirmed_) return {"results", "Not confirmed", {{"items", items_}}, 504};
    if (succeeded_ == items_.size()) return {"results", "Done", {{"items", items_}}};
    return {"results",
            succeeded_ > 0   ? "Partly done"
            : discarded_ > 0 ? "Not requeued"
                             : "Nothing was changed",
            {{"items", items_}},
            409};
  }

 private:
  ValueList items_;
  std::size_t succeeded_ = 0;
  std::size_t discarded_ = 0;
  bool unconfirmed_ = false;
};

// Every check changes the version, so the attempt decides whether the form is stale.
void check_shown_job(oncall::JobStore& store, oncall::Requeue& item, bool respects_life) {
  const std::optional<oncall::Job> job = store.find(item.job.id);
  if (!job || job->attempt != item.job.attempt) {
    item.result = "stale";
    return;
  }
  item.job = *job;
  if (respects_life && job->needs_force) item.result = job->was_alive() ? "alive" : "unchecked";
}

void change_park(oncall::JobStore& store, oncall::Requeue& item, bool is_parked,
                 const std::string& reason) {
  oncall::Target target{item.job.id, item.job.version};
  store.set_parked({&target, 1}, is_parked, reason);
  item.result = target.result;
  if (item.result == "stale" && !is_parked)
    item.problem = "it is neither parked nor waiting for a retry";
}

std::vector<oncall::Requeue> act_on_jobs(oncall::JobStore& store, const Fields& fields,
                                         const WebAction& action) {
  const std::string reason = fields.require("reason");
  const bool requeues = action.name == "requeue";
  const bool force = fields.find("force") == "yes";
  std::vector<oncall::Requeue> items;
  for (const oncall::Job& shown : selected_jobs(fields)) {
    oncall::Requeue& item = items.emplace_back(oncall::Requeue{shown});
    try {
      check_shown_job(store, item, requeues && !force);
      if (!requeues && item.is_eligible()) change_park(store, item, action.name == "park", reason);
    } catch (const StoreError& error) {
      if (error.server().message.empty() || error.code() == StoreCode::denied ||
          error.code() == StoreCode::shutting_down)
        throw;
      item.result = "failed";
      item.problem = error.server().message;
    }
  }
  if (requeues) store.requeue(items, reason, force);
  return items;
}

Page perform_on_jobs(const Visit& visit, const WebAction& action) {
  const std::string kind = visit.fields.require("kind");
  const std::vector<oncall::Job> jobs = selected_jobs(visit.fields);
  std::vector<std::string> ids;
  ids.reserve(jobs.size());
  for (const oncall::Job& job : jobs) ids.push_back(job.id);
  watch::WatcherRequest(visit.connection, kind, ids).wait();

  oncall::JobStore& store = visit.stores.of(kind);
  const std::vector<oncall::Requeue> results = act_on_jobs(store, visit.fields, action);
  const bool stored =
      action.name == "requeue" || watch::WatcherRequest(visit.connection, kind).wait();

  ActionReport report;
  for (const auto& [shown, result, problem] : results) {
    const std::string& id = shown.id;
    const std::string rejection = problem.empty() ? oncall::rejection_text(result, shown) : problem;
    if (result == "discarded") {
      report.add_discarded(values_of_unlisted(kind, id));
      continue;
    }
    if (result == "in_doubt" || (!stored && rejection.empty())) {
      report.add_unconfirmed(values_of_unlisted(kind, id));
      continue;
    }
    const auto job = store.find(id);
    report.add(job ? values_of(*job) : values_of_unlisted(kind, id), result, rejection);
  }
  return report.page();
}

}  // namespace

Page confirm_action(const Visit& visit) {
  ValueList hidden;
  for (const char* const name : {"action", "kind", "job", "attempt", "state"}) {
    for (const std::string& value : visit.fields.all(name))
      hidden.emplace_back(Values{{"name", name}, {"value", value}});
  }
  if (visit.fields.require("action") == "stop") return confirm_stop(visit, hidden);
  const WebAction& action = requested_action(visit.fields);
  ValueList items;
  bool offers_force = false;
  if (action.scope == ActionScope::jobs) {
    for (const oncall::Job& shown : selected_jobs(visit.fields)) {
      const auto job = visit.stores.of(shown.kind).find(shown.id);
      Values item = job ? values_of(*job) : values_of_unlisted(shown.kind, shown.id);
      const bool stale = !job || job->attempt != shown.attempt;
      item.emplace("stale", stale);
      items.emplace_back(item);
      offers_force |= action.name == "requeue" && !stale && job->needs_force;
    }
  } else {
    items.emplace_back(action_subject(visit, action));
  }
  return {"confirm",
          action.title,
          {{"consequence", action.consequence},
           {"items", items},
           {"hidden", hidden},
           {"offers_force", offers_force}}};
}

Page perform_action(const Visit& visit) {
  if (visit.fields.require("reason").find_first_not_of(" \t\r\n") == std::string::npos) {
    throw HttpError(400, "The reason must not be blank.");
  }
  if (visit.fields.require("action") == "stop") return perform_stop(visit);
  const WebAction& action = requested_action(visit.fields);
  if (action.scope == ActionScope::jobs) return perform_on_jobs(visit, action);
  const std::string result = act_on_subject(visit, action);
  ActionReport report;
  if (action.scope == ActionScope::kind &&
      !watch::WatcherRequest(visit.connection, visit.fields.require("kind")).wait()) {
    report.add_unconfirmed(action_subject(visit, action));
  } else {
    report.add(action_subject(visit, action), result, oncall::rejection_text(result));
  }
  return report.page();
}

}  // namespace ql3::cli::web
