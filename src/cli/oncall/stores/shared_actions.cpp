// The actions of SharedStore. Each commits with its audit event.
#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/output.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/oncall/stores/shared_store.hpp"
#include "core/names.hpp"

namespace ql3::cli::stores {

namespace {

constexpr const char* set_paused_script =
#include "cli/oncall/stores/sql/set_paused.sql.inc"
    ;
constexpr const char* set_parked_script =
#include "cli/oncall/stores/sql/set_parked.sql.inc"
    ;
constexpr const char* shared_requeue_script =
#include "cli/oncall/stores/sql/requeue.sql.inc"
    ;

constexpr const char* audit_event_fields =
    "jsonb_build_object('at', clock_timestamp(), 'actor', session_user, 'role_set', session_user,"
    " 'kind', @kind@, 'reason', @reason@, 'origin', gen_random_uuid())";

constexpr std::size_t requeues_per_call = 100;

// The end of a hold makes the wrappers' next check due.
std::string waking_of_wrappers(const watch::SourceName& source, bool is_held) {
  if (is_held || !source.by_wrappers()) return {};
  return fmt::format("UPDATE {} SET due_at = now() WHERE is_open;", source.recovery);
}

std::string hold_condition(const Parameter& token) {
  return token ? "token::text = " + presets::sql_literal(*token) : "true";
}

}  // namespace

std::vector<oncall::Row> SharedStore::change(const watch::Scope& scope, const char* script,
                                             const std::string& reason,
                                             watch::ScriptValues values) {
  if (ql3::is_blank(reason)) throw StoreError("22023", {"reason must not be empty", "", ""});
  values["reason"] = presets::sql_literal(cut_text(reason, note_max)) + "::text";
  values["event"] = filled(audit_event_fields, values);
  return oncall::rows_of(
      queue_.call(scope, "SET LOCAL lock_timeout = '10s';" + filled(script, std::move(values)),
                  oncall::change_limit));
}

bool SharedStore::change_pause(bool is_paused, const std::string& reason, const Parameter& token) {
  return !change(watch::Scope::shared(name_), set_paused_script, reason,
                 {{"is_paused", fmt::to_string(is_paused)},
                  {"is_shown_hold", hold_condition(token)},
                  {"wake_wrappers", waking_of_wrappers(name_, is_paused)}})
              .empty();
}

bool SharedStore::set_paused(bool is_paused, const std::string& reason) {
  return change_pause(is_paused, reason, {});
}

void SharedStore::set_parked(std::span<oncall::Target> targets, bool is_parked,
                             const std::string& reason) {
  change_parks(targets, is_parked, reason, {});
}

bool SharedStore::end_hold(const std::string& id, const std::string& token,
                           const std::string& reason) {
  if (id.empty()) return change_pause(false, reason, token);
  oncall::Target target{id};
  change_parks({&target, 1}, false, reason, token);
  return target.result == "released";
}

void SharedStore::change_parks(std::span<oncall::Target> targets, bool is_parked,
                               const std::string& reason, const Parameter& token) {
  const auto delayed = is_parked ? parkable_delayed_jobs() : std::vector<std::string>();
  std::vector<std::string> ids;
  for (const oncall::Target& each : targets) {
    // An ID that select() has not returned may not even be a value of the column's type.
    const bool is_unlisted = is_parked && each.state.empty() &&
                             std::ranges::count(delayed, each.id) == 0 && look_up(each.id).empty();
    if (each.version == 0 && !is_unlisted) ids.push_back(each.id);
  }
  std::string to_park = is_parked ? attempts_query(ids) : "SELECT ''::text AS id WHERE false";
  if (!delayed.empty()) {
    // The preset's objects share their prefix.
    const std::string prefix = name_.recovery.substr(0, name_.recovery.rfind("_recovery"));
    to_park = fmt::format(
        "SELECT id FROM ({}) AS listed UNION SELECT id FROM {}_delayed_jobs() WHERE id = ANY ({})",
        to_park, prefix, watch::array_literal(ids));
  }
  // A release must work while the source is damaged.
  const std::vector<oncall::Row> changed = change(
      is_parked ? watch::Scope(source()) : watch::Scope::shared(name_), set_parked_script, reason,
      {{"to_park", to_park},
       {"is_shown_hold", hold_condition(token)},
       {"to_release", is_parked ? "'{}'" : watch::array_literal(ids)},
       {"wake_wrappers", waking_of_wrappers(name_, is_parked)}});
  for (oncall::Target& each : targets) {
    each.result = is_parked ? "parked" : "released";
    if (std::ranges::none_of(changed, [&](const oncall::Row& row) { return row[0] == each.id; }))
      each.result = "stale";
  }
}

void SharedStore::requeue_batch(std::span<oncall::Requeue* const> batch, const std::string& reason,
                                bool force) {
  std::vector<std::string> ids;
  nlohmann::json shown;
  for (const oncall::Requeue* const item : batch) {
    ids.push_back(item->job.id);
    shown[item->job.id] = {{"attempt", item->job.attempt}, {"state", item->job.state}};
  }
  const std::vector<oncall::Row> rows =
      change(source(), shared_requeue_script, reason,
             {{"shown", presets::sql_literal(json_text(shown))},
              {"attempts", attempts_query(ids)},
              {"transition", presets::sql_literal(source().transition)},
              {"by_watchers", fmt::to_string(!name_.by_wrappers())},
              {"force", fmt::to_string(force)}});
  for (const oncall::Row& row : rows) {
    const auto item =
        std::ranges::find(batch, row[0], [](const oncall::Requeue* each) { return each->job.id; });
    if (item == batch.end()) throw StoreError(StoreCode::malformed, "a result names another job");
    (*item)->result = row[1];
    (*item)->problem = row[2];
  }
}

// Each call decides at least one job, and leaves those that it has not reached eligible.
void SharedStore::requeue(std::span<oncall::Requeue> items, const std::string& reason, bool force) {
  for (;;) {
    std::vector<oncall::Requeue*> batch;
    for (oncall::Requeue& item : items) {
      if (item.is_eligible() && batch.size() < requeues_per_call) batch.push_back(&item);
    }
    if (batch.empty()) return;
    try {
      requeue_batch(batch, reason, force);
    } catch (const StoreError& error) {
      const bool is_refusal =
          error.code() == StoreCode::not_possible || error.code() == StoreCode::locked;
      for (oncall::Requeue* const item : batch) {
        item->result = error.in_doubt() ? "in_doubt" : "failed";
        if (is_refusal) item->problem = error.server().message;
      }
      if (!is_refusal) throw;
    }
  }
}

}  // namespace ql3::cli::stores
