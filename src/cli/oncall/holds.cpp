#include "cli/oncall/holds.hpp"

#include <fmt/format.h>

#include "cli/oncall/crash_loops.hpp"
#include "cli/oncall/queue_facts.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/template.hpp"
#include "cli/queue_db/privileges.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/routing/routing.hpp"

namespace ql3::cli::oncall {

namespace {

// A token is VERSION.EVENT. An operator's hold has an audit event, and a supervisor's park has a
// version of its own.
constexpr const char* hold_event_query = R"sql(
SELECT event_id, actor, at FROM ql3.audit
 WHERE kind = @kind@ AND @is_its_event@ ORDER BY event_id DESC LIMIT 1)sql";

// A watcher repeats the holds of the queue's database under its own login, so it is not their
// author.
constexpr const char* extension_hold_query = R"sql(
SELECT pg_catalog.concat(h.version, '.', coalesce(e.event_id, 0)), h.reason,
       CASE WHEN (h.since IS NULL OR h.since = e.at) AND NOT EXISTS (
                   SELECT FROM pg_catalog.pg_namespace
                    WHERE nspname = 'ql3_watch' AND pg_catalog.pg_get_userbyid(nspowner) = e.actor)
            THEN e.actor END,
       pg_catalog.to_char(e.at AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS')
  FROM (@hold@) AS h (version, reason, since) LEFT JOIN (@event@) AS e ON true)sql";

// The change holds its locks until the commit, so the second statement sees every earlier hold. If
// one has begun since the token was compared, the division fails and undoes the change.
constexpr const char* end_hold_script = R"sql(
SELECT pg_catalog.set_config('ql3_hold.result', @change@, true);
SELECT pg_catalog.current_setting('ql3_hold.result')
 WHERE 1 / (coalesce((SELECT event_id FROM (@event@) AS e), 0) = @shown_event@)::integer = 1)sql";
constexpr std::string_view division_by_zero = "22012";

presets::ScriptValues hold_values(const std::string& kind, const std::string& id) {
  return {{"kind", presets::sql_literal(kind) + "::text"},
          {"id", presets::sql_literal(id) + "::text"}};
}

std::string latest_hold_event(const std::string& kind, const std::string& id) {
  presets::ScriptValues values = hold_values(kind, id);
  values["is_its_event"] = id.empty() ? "id IS NULL AND action = 'pause'"
                                      : "id = " + values["id"] + " AND action = 'park'";
  return presets::fill_script(hold_event_query, values);
}

// The screens of a watcher's host must work while the queue's database is down.
std::optional<Hold> hold_in_queue(const std::string& kind, const std::string& id) {
  std::optional<Hold> hold;
  if (queue_facts() == nullptr) return {};
  try {
    queue_facts()->read([&](inspect::QueueReader& reader) {
      for (const watch::SourceName& source : watch::registered_sources(reader.connection())) {
        if (source.kind != kind || source.is_damaged) continue;
        presets::ScriptValues values = hold_values(kind, id);
        values["home"] = source.schema;
        hold = hold_in(rows_of(watch::query_pinned(
            reader.connection(), watch::set_local_role(source.owner) +
                                     presets::fill_script(shared_hold_query, values))));
      }
    });
  } catch (const StoreError&) {
    return {};
  }
  return hold;
}

}  // namespace

std::string Hold::text() const {
  return origin.empty() ? reason : fmt::format("{} ({})", reason, origin);
}

std::string token_of(const std::optional<Hold>& hold) { return hold ? hold->token : "none"; }

std::optional<Hold> hold_in(const std::vector<Row>& rows) {
  if (rows.empty()) return std::nullopt;
  const Row& row = rows.front();
  return Hold{row[0], row[1], row.has(2) ? fmt::format("by {} at {} UTC", row[2], row[3]) : ""};
}

std::optional<Hold> read_hold(Connection& control, const std::string& kind, const std::string& id) {
  if (!can_read_history(control)) return std::nullopt;
  const char* const state =
      id.empty()
          ? "SELECT 0, paused, NULL::timestamptz FROM ql3.sources"
            " WHERE kind = @kind@ AND paused IS NOT NULL"
          : "SELECT version, reason, parked_at FROM ql3.parked WHERE kind = @kind@ AND id = @id@";
  std::optional<Hold> hold = hold_in(fetch(
      control, presets::fill_script(extension_hold_query,
                                    {{"hold", presets::fill_script(state, hold_values(kind, id))},
                                     {"event", latest_hold_event(kind, id)}})));
  if (!hold || !watch::is_routed()) return hold;
  // If another host replaces a hold between two exchanges, the watcher keeps its copy of the first.
  const std::optional<Hold> original = hold_in_queue(kind, id);
  if (!original) return Hold{hold->token, hold->reason, {}};
  return Hold{hold->token + "/" + original->token, original->reason, original->origin};
}

bool end_hold(Connection& control, const std::string& kind, const std::string& id,
              const std::string& token, const std::string& reason) {
  const std::optional<Hold> hold = read_hold(control, kind, id);
  if (!hold || hold->token != token) return false;
  const std::size_t dot = token.find('.');
  presets::ScriptValues values = hold_values(kind, id);
  values.insert({{"version", token.substr(0, dot)}, {"reason", presets::sql_literal(reason)}});
  const char* const change =
      id.empty() ? "ql3.ql3_resume(@kind@, @reason@::text)"
                 : "ql3.ql3_release(@kind@, @id@, @version@::bigint, @reason@::text)";
  const std::string script = presets::fill_script(
      end_hold_script, {{"change", presets::fill_script(change, values)},
                        {"event", latest_hold_event(kind, id)},
                        {"shown_event", token.substr(0, token.find('/')).substr(dot + 1)}});
  try {
    return control.query_script(script, change_limit).text(0, 0) ==
           (id.empty() ? "resumed" : "released");
  } catch (const StoreError& error) {
    if (error.sqlstate() != division_by_zero) throw;
    return false;
  }
}

}  // namespace ql3::cli::oncall
