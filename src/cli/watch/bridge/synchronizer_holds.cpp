// Exchanges pauses, parks and audit events with the queue's database.
#include <limits>
#include <map>
#include <utility>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/base/remedy.hpp"
#include "cli/watch/bridge/synchronizer.hpp"

namespace ql3::cli::watch {

namespace {

// A pause that is not among the holds yet has an unsent event. Old requests must be deleted.
constexpr const char* settled_kinds_query = R"(
SELECT kind FROM ql3_watch.kinds AS k JOIN ql3_watch.audit_places USING (registration)
 WHERE NOT EXISTS (SELECT FROM ql3.audit AS a WHERE a.kind = k.kind AND event_id > sent_event)
EXCEPT SELECT kind FROM ql3.parked
EXCEPT SELECT kind FROM ql3_watch.holds
EXCEPT SELECT kind FROM ql3_watch.requests WHERE made_at < pg_catalog.now() - interval '5 min'
EXCEPT SELECT kind FROM ql3_watch.jobs WHERE verdict IS NOT NULL)";

// No requeue is possible without the logs, so their loss must be noticed before a worker dies.
std::string and_logs_exist(const Source& source) {
  return fmt::format(
      " AND NOT EXISTS (SELECT FROM {0}.ql3_watch_history, {0}.ql3_watch_events WHERE false)",
      source.schema);
}

}  // namespace

// The readable kinds that are due, but have no hold and nothing to send. It takes one statement for
// all kinds of a schema. After an error, each kind repeats and reports that.
std::set<std::string> Synchronizer::settled_kinds() noexcept {
  std::set<std::string> settled;
  try {
    std::map<std::string, const Source*> due;
    for (const Tracked& kind : kinds_) {
      if (is_due(kind) && kind.failure.empty()) due[kind.source.kind] = &kind.source;
    }
    if (due.empty()) return settled;
    std::map<std::string, std::vector<std::string>> by_schema;
    const Result here = control(settled_kinds_query, {});
    for (int row = 0; row < here.rows(); ++row) {
      const std::string kind(here.text(row, 0));
      if (due.contains(kind)) by_schema[due[kind]->schema].push_back(kind);
    }
    for (const auto& [schema, kinds] : by_schema) {
      const Source& source = *due[kinds.front()];
      Recurring read;
      read.add(fmt::format(
          "SELECT kind FROM {0}.ql3_watch_sources WHERE kind = ANY ({1}){2}"
          " EXCEPT SELECT kind FROM {0}.ql3_watch_holds",
          schema, read.argument(array_parameter(kinds), "text[]"), and_logs_exist(source)));
      const Result there = queue_.call(Scope::shared(source), read);
      for (int row = 0; row < there.rows(); ++row) settled.emplace(there.text(row, 0));
    }
  } catch (const std::exception& error) {
    log::write(log::Rank::debug, error.what());
  }
  return settled;
}

// One call repeats only some, and an operator's command must see them all.
void Synchronizer::repeat_holds(const Source& source, const std::string& holds) {
  for (std::int64_t before = std::numeric_limits<std::int64_t>::max();;) {
    const std::int64_t left =
        control("SELECT ql3_watch.repeat_holds($1, $2)", {source.kind, holds}).integer(0, 0);
    if (left == 0 || left >= std::exchange(before, left)) return;
  }
}

// An event is read before the hold that it describes, so the log is never ahead of the holds.
std::string Synchronizer::exchange_holds(Tracked& kind) {
  const Source& source = kind.source;
  const Result unsent =
      control("SELECT * FROM ql3_watch.unsent_events($1, $2)", {source.kind, source.registration});
  const Parameter events = unsent.optional_text(0, 0);
  const Parameter last_event = unsent.optional_text(0, 1);
  const Result changes = control("SELECT * FROM ql3_watch.hold_changes($1)", {source.kind});
  std::string script;
  if (!changes.is_null(0, 0) || !changes.is_null(0, 1)) {
    script = fmt::format(R"(
        SET LOCAL lock_timeout = '3s';
        LOCK TABLE {0}.ql3_watch_holds IN EXCLUSIVE MODE;
        DELETE FROM {0}.ql3_watch_holds WHERE token = ANY ({3}::uuid[]);
        INSERT INTO {0}.ql3_watch_holds SELECT '{1}', key, value FROM jsonb_each_text({2})
            ON CONFLICT DO NOTHING;)",
                         source.schema, source.kind,
                         presets::sql_literal(changes.optional_text(0, 0).value_or("{}")),
                         presets::sql_literal(changes.optional_text(0, 1).value_or("{}")));
  }
  if (events) {
    script += fmt::format("SELECT {}.ql3_watch_log('{}', '{{}}', {});", source.schema, source.kind,
                          presets::sql_literal(*events));
  }
  const Result shared = call_shared(kind, script);
  if (last_event) {
    control(
        "WITH sent AS (UPDATE ql3_watch.audit_places SET sent_event = $2"
        " WHERE registration = $1 AND sent_event < $2) SELECT 1",
        {source.registration, last_event});
  }
  return shared.optional_text(0, 0).value_or("{}");
}

// Runs the statements `changes`, and returns the kind's holds.
Result Synchronizer::call_shared(Tracked& kind, const std::string& changes) {
  const Source& source = kind.source;
  Recurring read;
  read.add(
      fmt::format("SELECT (SELECT jsonb_object_agg(id, h) FROM {0}.ql3_watch_holds AS h"
                  " WHERE h.kind = s.kind) FROM {0}.ql3_watch_sources AS s WHERE kind = {1}{2}",
                  source.schema, read.argument(source.kind), and_logs_exist(source)));
  try {
    Result rows =
        changes.empty()
            ? queue_.call(Scope::shared(source), read)
            : queue_.call(Scope::shared(source),
                          fmt::format("SELECT FROM {}.ql3_watch_sources WHERE false; {}{}",
                                      source.schema, changes, read.plain_script()));
    kind.is_detached = rows.rows() == 0;
    if (!kind.is_detached) return rows;
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::not_ready) throw;
    // The last kind takes that table with it.
    kind.is_detached = error.server().message.contains("ql3_watch_sources");
    if (!kind.is_detached) {
      throw StoreError(
          error.sqlstate(),
          {failure_reason(error) + "; " + restart_advice(Party::watcher, source.kind), "", ""});
    }
  }
  throw StoreError(StoreCode::unknown_kind, "the kind was detached");
}

}  // namespace ql3::cli::watch
