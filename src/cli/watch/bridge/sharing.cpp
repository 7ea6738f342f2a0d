#include "cli/watch/bridge/sharing.hpp"

#include <atomic>
#include <mutex>
#include <shared_mutex>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/queue_db/script.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/base/output.hpp"
#include "cli/watch/bridge/outbox.hpp"

namespace ql3::cli::watch {

namespace {

// Results expire after about 20 seconds.
constexpr Clock::Length sharing_period = std::chrono::seconds(5);
constexpr Clock::Length sharing_spacing_min = std::chrono::seconds(1);

constexpr Clock::Length first_report_spacing = std::chrono::milliseconds(200);

constexpr const char* read_shared_query =
#include "cli/watch/bridge/sql/read_shared.sql.inc"
    ;

constexpr const char* prune_reports_statement = R"(
DELETE FROM @table@ WHERE ctid = ANY (ARRAY(
  SELECT ctid FROM @table@ WHERE seen_at < now() - interval '1 hour' FOR UPDATE SKIP LOCKED)))";

constexpr const char* publish_report_statement = R"(
INSERT INTO @table@ AS r
SELECT kind, @watcher@, now(), stopped, checked, checked + valid * interval '1 s', version,
       results::jsonb
  FROM json_to_recordset(@reports@)
    AS report (kind text, stopped boolean, age bigint, valid bigint, version bigint, results text),
       LATERAL (SELECT now() - age * interval '1 ms') AS moment (checked)
    ON CONFLICT (kind, watcher) DO UPDATE
   SET seen_at = excluded.seen_at, stopped = excluded.stopped, checked_at = excluded.checked_at,
       expires_at = excluded.expires_at, version = excluded.version,
       results = coalesce(excluded.results, r.results))";

// A job that ends between two checks leaves no result that would tell ql3 doctor of the probe.
// Earlier releases share the table and read only the rows of their kinds, none of which has a
// space.
constexpr const char* publish_probe_statement = R"(
INSERT INTO @table@
SELECT kind || ' probe', @watcher@, now(), false, NULL, NULL, 0, to_jsonb(scheme)
  FROM json_to_recordset(@reports@) AS report (kind text, scheme text) WHERE scheme <> ''
    ON CONFLICT (kind, watcher) DO UPDATE SET seen_at = now(), results = excluded.results)";

struct Reporting {
  std::atomic<bool> has_ended = false;
  std::shared_mutex in_flight;
};

Reporting& reporting() {
  static Reporting state;
  return state;
}

// The synchronizer reports an outage.
void log_failed_exchange(const std::string& kind, const StoreError& error) {
  log::write(error.retryable() ? log::Rank::debug : log::Rank::warn,
             fmt::format("{}: could not exchange results with other watchers: {}", kind,
                         failure_reason(error)));
}

}  // namespace

Clock::Time next_exchange(Clock::Time last) {
  static const Clock::Time origin = last - sharing_period;
  return last - (last - origin) % sharing_period + sharing_period;
}

void end_reports() {
  reporting().has_ended = true;
  const std::lock_guard wait(reporting().in_flight);
}

bool publish_fault(Remote& queue, const SourceName& source, const std::string& watcher,
                   const std::string& cause, Fault fault) {
  constexpr const char* statements = R"(
      UPDATE {0}.ql3_watch_reports SET stopped = true WHERE kind = '{1}' AND watcher = {2};
      INSERT INTO {0}.ql3_watch_reports
      VALUES ('{1} {4}', {5}, now(), true, NULL, NULL, 0, to_jsonb({3}::text))
          ON CONFLICT (kind, watcher) DO UPDATE SET seen_at = now(), results = excluded.results)";
  try {
    queue.call(Scope::shared(source),
               fmt::format(statements, source.schema, source.kind, presets::sql_literal(watcher),
                           presets::sql_literal(cause), fault == Fault::own ? "fault" : "unread",
                           presets::sql_literal(fault == Fault::own ? "" : watcher)));
  } catch (const StoreError& error) {
    log_failed_exchange(source.kind, error);
    return !error.sqlstate().empty();
  }
  return true;
}

Sharing::Sharing(Participant self, const std::vector<Source>& sources, Findings& findings,
                 Remote& queue, Connection& control)
    : self_(std::move(self)), findings_(findings), queue_(queue), control_(control) {
  for (const Source& source : sources) shares_[source.kind].source = source;
}

Sharing::Share& Sharing::current(const std::string& kind) {
  Share& share = shares_.at(kind);
  share.found = findings_.summary(kind);
  return share;
}

// A watcher that cannot read the queue recovers nothing, so it must not count as running.
Recurring Sharing::publication(const Group& group, bool stopped) {
  nlohmann::json reports;
  bool has_probe = false;
  for (const Share* share : group) {
    const Findings::Summary& found = share->found;
    if (!self_.publishes || !found.has_claimed) continue;
    nlohmann::json report = {{"kind", share->source.kind},
                             {"stopped", stopped || !share->is_readable},
                             {"valid", found.valid_for.count()},
                             {"version", found.version},
                             {"scheme", found.probe_scheme}};
    if ((found.is_surveyed || found.checked) &&
        (!share->results_are_stored || found.version != share->published.version)) {
      report["results"] =
          findings_.results_json(share->source.kind, found.checked.value_or(BootClock::now()));
    }
    if (found.checked) {
      report["age"] = std::chrono::ceil<Milliseconds>(BootClock::now() - *found.checked).count();
    }
    has_probe |= !found.probe_scheme.empty();
    reports.push_back(std::move(report));
  }
  Recurring call;
  if (reports.empty()) return call;
  const ScriptValues values = {{"table", group.front()->source.schema + ".ql3_watch_reports"},
                               {"watcher", call.argument(self_.name)},
                               {"reports", call.argument(json_text(reports), "json")}};
  call.add(fill_script(prune_reports_statement, values));
  call.add(fill_script(publish_report_statement, values));
  if (has_probe) call.add(fill_script(publish_probe_statement, values));
  return call;
}

void Sharing::exchange_group(const Group& group, const std::string& requested) {
  const SourceName& source = group.front()->source;
  const Clock::Time now = BootClock::now();
  std::vector<Parameter> kinds, versions, entries;
  for (Share* share : group) {
    share->exchanged = now;
    kinds.emplace_back(share->source.kind);
    versions.emplace_back(share->loaded_versions);
    entries.push_back(share->loaded_entry);
  }
  Recurring call = publication(group, false);
  const ScriptValues values = {
      {"home", source.schema},
      {"kinds", call.argument(array_parameter(kinds), "text[]")},
      {"watcher", call.argument(self_.name)},
      {"has_cache", self_.has_cache ? "true" : "false"},
      {"loaded_versions", call.argument(array_parameter(versions), "jsonb[]")},
      {"loaded_entries", call.argument(array_parameter(entries), "bigint[]")},
      {"requested", call.argument(requested, "text[]")}};
  call.add(fill_script(read_shared_query, values));
  try {
    std::shared_lock in_flight(reporting().in_flight);
    if (reporting().has_ended) return;
    const Result shared = queue_.call(Scope::shared(source), call);
    in_flight.unlock();  // load() uses the private server, whose errors lead to end_reports()
    for (int row = 0; Share * share : group) load(*share, shared, row++);
  } catch (const StoreError& error) {
    log_failed_exchange(source.kind, error);
  }
}

void Sharing::load(Share& share, const Result& shared, int row) {
  share.published = share.found;
  share.was_readable = share.is_readable;
  // A crash or failover of the queue's server empties the unlogged table.
  share.results_are_stored = shared.boolean(row, 4);
  share.is_checked_elsewhere = shared.boolean(row, 3);
  if (!self_.has_cache) return;
  const auto cache = [&](const char* statement, const Parameter& value) {
    const Parameter parameters[] = {share.source.kind, value};
    return control_.query(statement, parameters, control_call_limit);
  };
  try {
    const Parameter reports = shared.optional_text(row, 0);
    share.loaded_versions = cache("SELECT ql3_cache.load_reports($1, $2)", reports).text(0, 0);
    if (const Parameter requeues = shared.optional_text(row, 1)) {
      cache("SELECT ql3_cache.load_history($1, $2)", requeues);
    }
    share.loaded_entry = shared.optional_text(row, 2);
    const Parameter kind = share.source.kind;
    control_.query("SELECT ql3_cache.load_job_checks($1)", {&kind, 1}, control_call_limit);
  } catch (const StoreError& error) {
    log_failed_exchange(share.source.kind, error);
  }
}

bool Sharing::Share::is_due() const {
  if (!exchanged || BootClock::now() >= next_exchange(*exchanged)) return true;
  const Clock::Length pause = BootClock::now() - *exchanged;
  // ql3 doctor may follow the start at once.
  if (found.has_claimed != published.has_claimed || found.probe_scheme != published.probe_scheme) {
    return pause >= first_report_spacing;
  }
  // A custom probe has new results all the time, and they are large.
  const bool is_checked_again =
      found.is_surveyed ? found.checked != published.checked : found.checked && !published.checked;
  const bool is_unchanged = found.is_resting() && found.version == published.version;
  const bool has_news = (is_checked_again && !is_unchanged) || is_readable != was_readable;
  return has_news && pause >= sharing_spacing_min;
}

void Sharing::exchange(const std::string& kind, const std::string& requested) {
  exchange_group({&current(kind)}, requested);
}

void Sharing::exchange_if_due(const std::vector<std::string>& kinds) {
  std::map<std::string, Group> by_schema;
  for (const std::string& kind : kinds) {
    Share& share = current(kind);
    if (!share.is_due()) continue;
    // The first exchange, and the results of a custom probe, can be large.
    if (share.exchanged && share.found.is_surveyed) {
      by_schema[share.source.schema].push_back(&share);
    } else {
      exchange_group({&share});
    }
  }
  for (const auto& [schema, group] : by_schema) exchange_group(group);
}

bool Sharing::announce_stop(const std::string& kind) {
  Share& share = current(kind);
  Recurring call = publication({&share}, true);
  if (self_.publishes && !share.is_readable) {
    call.add(
        fmt::format("DELETE FROM {}.ql3_watch_reports WHERE kind = '{} unread' AND watcher = {}",
                    share.source.schema, kind, call.argument(self_.name)));
  }
  if (call.is_empty()) return true;
  try {
    queue_.call(Scope::shared(share.source), call.plain_script());
  } catch (const StoreError& error) {
    log::write(log::Rank::debug, error.what());  // the report expires by itself
    return !error.sqlstate().empty();
  }
  return true;
}

}  // namespace ql3::cli::watch
