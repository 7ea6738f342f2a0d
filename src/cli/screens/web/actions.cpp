// Confirming and performing an operator's action on jobs, or on a kind.
#include <set>

#include <fmt/format.h>

#include "cli/oncall/queue_facts.hpp"
#include "cli/routing/request.hpp"
#include "cli/screens/web/values.hpp"
#include "client/claim_token.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::web {

namespace {

enum class ActionScope { jobs, kind };

struct WebAction {
  std::string_view name;
  ActionScope scope;
  const char* title;
  const char* consequence;
};

constexpr WebAction web_actions[] = {
    {"requeue", ActionScope::jobs, "Requeue",
     "Make sure that the worker has stopped. If it is still running, the job will run twice. A job "
     "in its last attempt fails instead."},
    {"release", ActionScope::jobs, "Check again",
     "Ends parking or a retry delay. ql3 requeues the job only if its worker is dead."},
    {"park", ActionScope::jobs, "Park", "ql3 skips a parked job, even if its worker dies."},
    {"pause", ActionScope::kind, "Pause recovery",
     "No job of this kind is requeued until you resume."},
    {"resume", ActionScope::kind, "Resume recovery",
     "ql3 requeues the jobs of dead workers again."}};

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
  if (jobs.empty() || jobs.size() > rows_per_page)
    throw HttpError(400, "Select between 1 and 100 jobs.");
  return jobs;
}

std::vector<std::string> ids_of(const std::vector<oncall::Job>& jobs) {
  std::vector<std::string> ids;
  ids.reserve(jobs.size());
  for (const oncall::Job& job : jobs) ids.push_back(job.id);
  return ids;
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
  watch::WatcherRequest(visit.connection, kind, ids_of(selected_jobs(visit.fields))).wait();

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

Values kind_item(const Visit& visit) {
  return {{"link", "./"}, {"name", visit.fields.require("kind")}};
}

Page perform_on_kind(const Visit& visit, const WebAction& action) {
  const std::string kind = visit.fields.require("kind");
  const bool has_changed =
      visit.stores.of(kind).set_paused(action.name == "pause", visit.fields.require("reason"));
  const std::string result = has_changed ? std::string(action.name) + "d" : "unchanged";
  ActionReport report;
  if (watch::WatcherRequest(visit.connection, kind).wait()) {
    report.add(kind_item(visit), result, oncall::rejection_text(result));
  } else {
    report.add_unconfirmed(kind_item(visit));
  }
  return report.page();
}

Page confirm_on_jobs(const Visit& visit, const WebAction& action) {
  const std::string kind = visit.fields.require("kind");
  const std::vector<oncall::Job> selected = selected_jobs(visit.fields);
  const bool requeues = action.name == "requeue";
  const std::set<std::string> last =
      requeues ? oncall::queue_facts()->in_last_attempt(kind, ids_of(selected))
               : std::set<std::string>();
  ValueList items;
  bool offers_force = false;
  for (const oncall::Job& shown : selected) {
    const auto job = visit.stores.of(kind).find(shown.id);
    Values item = job ? values_of(*job) : values_of_unlisted(kind, shown.id);
    const bool stale = !job || job->attempt != shown.attempt;
    item.emplace("stale", stale);
    if (!stale && last.contains(shown.id))
      item.emplace("warning", fmt::format("Job {}: {}.", shown.id, oncall::last_attempt_text));
    items.emplace_back(item);
    offers_force |= requeues && !stale && job->needs_force;
  }
  return {"confirm",
          action.title,
          {{"consequence", action.consequence}, {"items", items}, {"offers_force", offers_force}}};
}

Page confirmation(const Visit& visit) {
  const std::string name = visit.fields.require("action");
  if (name == "stop") return confirm_stop(visit);
  if (is_dispatch_action(name)) return confirm_dispatch_action(visit);
  const WebAction& action = requested_action(visit.fields);
  if (action.scope == ActionScope::jobs) return confirm_on_jobs(visit, action);
  return {"confirm",
          action.title,
          {{"consequence", action.consequence}, {"items", ValueList{kind_item(visit)}}}};
}

}  // namespace

Page confirm_action(const Visit& visit) {
  ValueList hidden = {Values{{"name", "form"}, {"value", random_hex(16)}}};
  for (const char* const name : {"action", "kind", "job", "attempt", "state", "halt"}) {
    for (const std::string& value : visit.fields.all(name))
      hidden.emplace_back(Values{{"name", name}, {"value", value}});
  }
  Page page = confirmation(visit);
  page.values.emplace("hidden", hidden);
  return page;
}

Page perform_action(const Visit& visit) {
  if (visit.fields.require("reason").find_first_not_of(" \t\r\n") == std::string::npos) {
    throw HttpError(400, "The reason must not be blank.");
  }
  const std::string name = visit.fields.require("action");
  if (name == "stop") return perform_stop(visit);
  if (is_dispatch_action(name)) return perform_dispatch_action(visit);
  const WebAction& action = requested_action(visit.fields);
  return action.scope == ActionScope::jobs ? perform_on_jobs(visit, action)
                                           : perform_on_kind(visit, action);
}

}  // namespace ql3::cli::web
