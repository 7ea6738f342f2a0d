// One job, and one dispatch attempt.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/routing/request.hpp"
#include "cli/oncall/crash_loops.hpp"
#include "cli/oncall/history.hpp"
#include "cli/oncall/job_details.hpp"
#include "cli/oncall/postponed.hpp"
#include "cli/oncall/queue_facts.hpp"
#include "cli/oncall/table_jobs.hpp"
#include "cli/base/remedy.hpp"
#include "cli/screens/web/values.hpp"

namespace ql3::cli::web {

namespace {

constexpr std::size_t timeline_events_max = 50;
constexpr const char* timeline_events = R"sql(
  (SELECT judged_at AS at, owner AS actor,
          CASE WHEN result = 'concluded' AND kind = 'dispatch' THEN 'Recorded as ' || verdict
               WHEN result = 'concluded' AND evidence ->> 'fate'::text = 'failed' THEN 'Failed'
               WHEN result = 'concluded' THEN 'Recovered'
               WHEN result = 'expired' THEN 'Claim expired'
               WHEN result = 'failed' THEN 'Requeue failed'
               WHEN result = 'parked' OR disposition = 'manual' THEN 'Parked'
               ELSE 'Checked' END AS event,
          coalesce(note, evidence ->> 'summary'::text) AS note, evidence::text, times
     FROM @history@ WHERE kind = @kind@ AND id = @id@ LIMIT {})
  UNION ALL
  SELECT at, actor,
         CASE WHEN action = 'override' THEN 'The operator recorded: ' || (after ->> 'state'::text)
              ELSE 'Operator action: ' || action END,
         reason, NULL, 1
    FROM @audit@ WHERE kind = @kind@ AND id = @id@)sql";

bool is_same_check(const oncall::Row& one, const oncall::Row& other) {
  return one[0] == "Checked" && other[0] == "Checked" && one[2] == other[2];
}

ValueList read_timeline(oncall::JobStore& store, const std::string& id) {
  const std::string statement =
      "SELECT event, actor, note, evidence,"
      " pg_catalog.to_char(at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS'), " +
      oncall::age_of("at") + ", times FROM (" + fmt::format(timeline_events, timeline_events_max) +
      ") AS events ORDER BY at DESC LIMIT " + std::to_string(timeline_events_max);
  ValueList events;
  const std::vector<oncall::Row> rows = store.read_logs(statement, id);
  // Not every history has the fate, but that of the latest recovery is known.
  const std::optional<oncall::Recovery> last = oncall::last_recovery(store, id);
  bool has_failed = last && last->has_failed;
  for (std::size_t next = 0; next < rows.size();) {
    const oncall::Row& row = rows[next++];
    std::int64_t times = row.number(6);
    while (next < rows.size() && is_same_check(row, rows[next])) times += rows[next++].number(6);
    const char* const capped = next == timeline_events_max ? "+" : "";
    std::string event = row[0];
    if ((event == "Recovered" || event == "Failed") && std::exchange(has_failed, false))
      event = "Failed";
    events.emplace_back(
        Values{{"event", times > 1 ? fmt::format("{} {}{} times", event, times, capped) : event},
               {"actor", row[1]},
               {"note", row[2]},
               {"evidence", row.has(3) ? Value(row[3]) : false},
               {"at", row[4]},
               {"when", oncall::ago(row.age(5))}});
  }
  return events;
}

void add_detail_sections(Values& values, const Visit& visit, const std::string& kind,
                         const std::string& id, std::vector<oncall::Suggestion> suggestions) {
  suggestions.push_back({"For all details", "explain", {kind, id}, {"--verbose"}});
  ValueList commands;
  for (const oncall::Suggestion& each : suggestions) {
    commands.emplace_back(
        Values{{"purpose", each.purpose}, {"command", command_line(each, visit.dsn)}});
  }
  values.emplace("suggestions", commands);
  values.emplace("events", read_timeline(visit.stores.of(kind), id));
}

void add_job_notes(oncall::JobStore& store, const oncall::Job& job, Values& values) {
  if (!own_record_text(job).empty()) values.emplace("own_record", own_record_text(job));
  if (!job.wrapper_host.empty()) values.emplace("wrapper_host", job.wrapper_host);
  if (job.state != "alive" && !job.advice.empty() && !job.reason.ends_with(job.advice))
    values.emplace("advice", with_database_in_use(job.advice));
  if (const std::string warning = oncall::requeue_warning(store, job); !warning.empty())
    values.emplace("warning", warning);
}

// The time of a caller's report is not stored. One that has refuted the operator came last.
void add_callers_report(const oncall::Attempt& attempt, Values& values) {
  if (attempt.caller_outcome.empty()) return;
  values.emplace(attempt.refuted_outcome.empty() ? "report" : "late_report",
                 "The caller reported: " + attempt.caller_outcome);
}

}  // namespace

void mirror_jobs(const Visit& visit, const std::string& kind, const std::vector<std::string>& ids) {
  oncall::JobStore& store = visit.stores.of(kind);
  if (std::ranges::all_of(ids, [&](const std::string& id) { return store.find(id).has_value(); }))
    return;
  watch::WatcherRequest request(visit.connection, kind, ids);
  if (request.concerns_a_mirror() && !request.wait())
    throw HttpError(504, "ql3 watch could not look up this job in the queue.");
}

Page job_screen(const Visit& visit) {
  const std::string kind = visit.fields.require("kind");
  const std::string id = oncall::queue_facts()->id_of(kind, visit.fields.require("id"));
  mirror_jobs(visit, kind, {id});
  oncall::JobStore& store = visit.stores.of(kind);
  const std::optional<oncall::Job> job = find_job(store, id);
  Values values = job ? values_of(*job) : values_of_unlisted(store, id);
  if (job && is_delayed(*job)) {
    add_detail_sections(values, visit, kind, id,
                        oncall::delay_suggestions(store, id, job->state == "parked"));
    return {"job", "Job " + id, std::move(values)};
  }
  if (job) add_job_notes(store, *job, values);
  if (job && visit.can_act) values.emplace("is_unreleasable", !store.is_releasable(id));
  if (const auto loop = oncall::read_crash_loop(store, id, job)) {
    values.emplace("crash_loop", summary_of(*loop, job));
    if (!job) values.erase("summary");
  }
  add_detail_sections(values, visit, kind, id,
                      job ? store.suggest(*job) : oncall::start_suggestions(kind, id));
  return {"job", "Job " + id, std::move(values)};
}

Page dispatch_screen(const Visit& visit) {
  if (visit.stores.hides_extension()) throw HttpError(403, "This login cannot see the dispatches.");
  if (visit.stores.control() == nullptr)
    throw HttpError(404, "This database stores no dispatches.");
  const std::string search =
      visit.fields.require(visit.fields.find("attempt") ? "attempt" : "request");
  const std::optional<std::string> item = visit.fields.find("item");
  for (const oncall::Attempt& attempt : oncall::find_attempts(visit.connection, search)) {
    if (item && attempt.item != *item) continue;
    Values values = values_of(attempt);
    const ValueList buttons = attempt_buttons(attempt);
    values.insert({{"buttons", buttons}, {"has_buttons", !buttons.empty()}});
    add_callers_report(attempt, values);
    add_detail_sections(values, visit, "dispatch", attempt.uuid, suggestions_for(attempt));
    return {"dispatch", "Dispatch " + attempt.request, std::move(values)};
  }
  throw HttpError(404, "No stored dispatch matches. It may have been pruned.");
}

}  // namespace ql3::cli::web
