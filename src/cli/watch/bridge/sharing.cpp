#include "cli/watch/bridge/sharing.hpp"

#include <utility>

#include <fmt/format.h>

#include "cli/control/script.hpp"
#include "cli/log.hpp"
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
SELECT @kind@, @watcher@, now(), @stopped@, checked, checked + @valid@ * interval '1 s',
       @version@, @results@
  FROM (SELECT now() - @age@ * interval '1 ms') AS results (checked)
    ON CONFLICT (kind, watcher) DO UPDATE
   SET seen_at = excluded.seen_at, stopped = excluded.stopped, checked_at = excluded.checked_at,
       expires_at = excluded.expires_at, version = excluded.version,
       results = coalesce(excluded.results, r.results))";

// A job that ends between two checks leaves no result that would tell ql3 doctor of the probe.
// Earlier releases share the table and read only the rows of their kinds, none of which has a
// space.
constexpr const char* publish_probe_statement = R"(
INSERT INTO @table@
VALUES (@kind@ || ' probe', @watcher@, now(), false, NULL, NULL, 0, to_jsonb(@scheme@))
    ON CONFLICT (kind, watcher) DO UPDATE SET seen_at = now(), results = excluded.results)";

}  // namespace

Sharing::Sharing(Participant self, Source source, Findings& findings, Remote& queue,
                 Connection& control)
    : self_(std::move(self)),
      source_(std::move(source)),
      findings_(findings),
      queue_(queue),
      control_(control) {}

// A watcher that cannot read the queue recovers nothing, so it must not count as running.
Recurring Sharing::publication(const Findings::Summary& found, bool stopped) {
  if (!self_.publishes || !found.has_claimed) return {};
  const bool sends_results = (found.is_surveyed || found.checked) &&
                             (!results_are_stored_ || found.version != published_.version);
  std::string results, age;
  if (sends_results) {
    results = findings_.results_json(source_.kind, found.checked.value_or(BootClock::now()));
  }
  if (found.checked) {
    age =
        std::to_string(std::chrono::ceil<Milliseconds>(BootClock::now() - *found.checked).count());
  }
  Recurring call;
  const ScriptValues values = {
      {"table", source_.schema + ".ql3_watch_reports"},
      {"kind", call.argument(source_.kind)},
      {"watcher", call.argument(self_.name)},
      {"stopped", call.argument(stopped || !is_readable_ ? "true" : "false", "boolean")},
      {"age", call.argument(age, "bigint")},
      {"valid", call.argument(std::to_string(found.valid_for.count()), "bigint")},
      {"version", call.argument(std::to_string(found.version), "bigint")},
      {"results", call.argument(results, "jsonb")},
      {"scheme", call.argument(found.probe_scheme)}};
  call.add(fill_script(prune_reports_statement, values));
  call.add(fill_script(publish_report_statement, values));
  if (!found.probe_scheme.empty()) call.add(fill_script(publish_probe_statement, values));
  return call;
}

void Sharing::exchange(const std::string& requested) {
  if (!source_.is_shared()) return;
  exchanged_ = BootClock::now();
  const Findings::Summary found = findings_.summary(source_.kind);
  Recurring call = publication(found, false);
  const ScriptValues values = {{"home", source_.schema},
                               {"kind", call.argument(source_.kind)},
                               {"watcher", call.argument(self_.name)},
                               {"has_cache", self_.has_cache ? "true" : "false"},
                               {"loaded_versions", call.argument(loaded_versions_, "jsonb")},
                               {"loaded_entry", call.argument(loaded_entry_, "bigint")},
                               {"requested", call.argument(requested, "text[]")}};
  call.add(fill_script(read_shared_query, values));
  try {
    const Result shared = queue_.call(source_, call);
    published_ = found;
    was_readable_ = is_readable_;
    // A crash or failover of the queue's server empties the unlogged table.
    results_are_stored_ = shared.boolean(0, 4);
    is_checked_elsewhere_ = shared.boolean(0, 3);
    if (!self_.has_cache) return;
    const Parameter reports[] = {source_.kind, shared.optional_text(0, 0)};
    loaded_versions_ =
        control_.query("SELECT ql3_cache.load_reports($1, $2)", reports, control_call_limit)
            .text(0, 0);
    const Parameter requeues[] = {source_.kind, shared.optional_text(0, 1)};
    control_.query("SELECT ql3_cache.load_history($1, $2)", requeues, control_call_limit);
    loaded_entry_ = std::to_string(shared.integer(0, 2));
    const Parameter checks[] = {source_.kind, self_.supervises ? "true" : "false"};
    control_.query("SELECT ql3_cache.load_job_checks($1, $2)", checks, control_call_limit);
  } catch (const StoreError& error) {
    // The synchronizer reports an outage.
    log::write(error.retryable() ? log::Rank::debug : log::Rank::warn,
               fmt::format("{}: could not exchange results with other watchers: {}", source_.kind,
                           failure_reason(error)));
  }
}

void Sharing::exchange_if_due() {
  const Findings::Summary found = findings_.summary(source_.kind);
  // A custom probe has new results all the time, and they are large.
  const bool is_checked_again = found.is_surveyed ? found.checked != published_.checked
                                                  : found.checked && !published_.checked;
  const bool is_unchanged = found.is_resting() && found.version == published_.version;
  const bool has_news = (is_checked_again && !is_unchanged) || is_readable_ != was_readable_;
  Clock::Length pause = has_news ? sharing_spacing_min : sharing_period;
  // ql3 doctor may follow the start at once.
  if (found.has_claimed != published_.has_claimed ||
      found.probe_scheme != published_.probe_scheme) {
    pause = first_report_spacing;
  }
  if (!exchanged_ || BootClock::now() - *exchanged_ >= pause) exchange();
}

bool Sharing::announce_stop() {
  const Recurring call = publication(findings_.summary(source_.kind), true);
  if (!source_.is_shared() || call.is_empty()) return true;
  try {
    queue_.call(source_, call.plain_script());
  } catch (const StoreError& error) {
    log::write(log::Rank::debug, error.what());  // the report expires by itself
    return !error.sqlstate().empty();
  }
  return true;
}

}  // namespace ql3::cli::watch
