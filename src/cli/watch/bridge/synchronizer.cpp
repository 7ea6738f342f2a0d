#include "cli/watch/bridge/synchronizer.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/watch/bridge/outbox.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

constexpr Clock::Length pull_pause_min = std::chrono::seconds(1);
constexpr Clock::Length pull_pause_max = std::chrono::seconds(8);
constexpr int pull_pause_factor = 20;

constexpr const char* mirror_contents_query = R"(
SELECT ARRAY(SELECT hash FROM ql3_watch.jobs WHERE kind = $1),
       ARRAY(SELECT pg_catalog.hashtextextended(worker, 0) FROM ql3.workers
              WHERE kind = $1 AND fresh AND state = 'alive'
                AND alive_after IS NULL AND alive_before IS NULL),
       ARRAY(SELECT id FROM ql3_watch.requests WHERE kind = $1 AND id IS NOT NULL))";

// Only new and changed rows travel. The jobs of live workers are merely counted.
constexpr const char* mirror_pull_query = R"(
WITH listed AS MATERIALIZED (
  SELECT id, NOT alive OR id::text IN (SELECT unnest({requested}::text[]) UNION ALL
           SELECT id FROM {schema}.ql3_watch_holds WHERE kind = '{kind}') AS wanted
    FROM (SELECT hashtextextended(worker, 0) = ANY ({alive}::bigint[]) AS alive, unnest(ids) AS id
            FROM ({workers}) AS workers) AS jobs
), difference AS (
  SELECT to_json(job) AS fresh, known AS gone
    FROM ({jobs}) AS job FULL JOIN unnest({known}::bigint[]) AS known ON known = job.hash
   WHERE known IS NULL OR job.hash IS NULL)
SELECT to_json(ARRAY(SELECT fresh FROM difference WHERE gone IS NULL LIMIT 10000)),
       ARRAY(SELECT gone FROM difference WHERE gone IS NOT NULL),
       (SELECT count(*) FROM listed WHERE NOT wanted))";

}  // namespace

Synchronizer::Synchronizer(ConnectionOptions queue, ConnectionOptions control,
                           const std::vector<Source>& sources)
    : queue_(std::move(queue)), control_(std::move(control)) {
  for (const Source& source : sources) {
    kinds_.push_back({source});
    unmirrored_[source.kind] = false;
  }
}

bool Synchronizer::has_unmirrored_jobs() const {
  return std::any_of(unmirrored_.begin(), unmirrored_.end(),
                     [](const auto& kind) { return kind.second.load(); });
}

Result Synchronizer::control(const char* statement, const std::vector<Parameter>& parameters) {
  return control_.query(statement, parameters, control_call_limit);
}

void Synchronizer::start() {
  for (Tracked& kind : kinds_) synchronize_if_due(kind);
}

void Synchronizer::step() noexcept {
  for (Tracked& kind : kinds_) {
    try {
      synchronize_if_due(kind);
    } catch (const std::exception& error) {
      report_failure(kind, failure_reason(error));
    }
  }
}

void Synchronizer::synchronize_if_due(Tracked& kind) {
  const Source& source = kind.source;
  const Parameter requests = control(
                                 "SELECT pg_catalog.array_agg(request) FROM ql3_watch.requests"
                                 " WHERE kind = $1 AND NOT served",
                                 {source.kind})
                                 .optional_text(0, 0);
  const Clock::Time started = BootClock::now();
  if (!requests && started < kind.due) return;

  // Requeueing a parked job also releases it, and that must arrive before the verdict.
  const Parameter verdicts = take_verdicts(control_, source, std::nullopt);
  std::string holds;
  try {
    holds = exchange_holds(source);
  } catch (const StoreError&) {
    discard_verdicts(control_, source, verdicts);
    throw;
  }
  send_verdicts(control_, queue_, source, verdicts);
  pull(source);
  control(R"(
      WITH served AS (
        UPDATE ql3_watch.requests SET served = true WHERE kind = $1 AND request = ANY ($3)
      ), expired AS (
        DELETE FROM ql3_watch.requests
         WHERE kind = $1 AND served AND made_at < pg_catalog.now() - interval '5 min')
      SELECT ql3_watch.merge_holds($1, $2))",
          {source.kind, holds, requests});

  kind.due = started + std::clamp<Clock::Length>(pull_pause_factor * (BootClock::now() - started),
                                                 pull_pause_min, pull_pause_max);
  if (!std::exchange(kind.failure, {}).empty()) {
    log::info("{}: the queue is readable again", source.kind);
  }
}

std::string Synchronizer::exchange_holds(const Source& source) {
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
  const Result shared = queue_.call(
      script +
      fmt::format("SELECT (SELECT jsonb_object_agg(id, h) FROM {0}.ql3_watch_holds AS h"
                  " WHERE h.kind = s.kind) FROM {0}.ql3_watch_sources AS s WHERE kind = '{1}'",
                  source.schema, source.kind));
  if (shared.rows() == 0) throw StoreError(StoreCode::unknown_kind, "the kind was detached");
  return shared.optional_text(0, 0).value_or("{}");
}

void Synchronizer::pull(const Source& source) {
  const Result here = control(mirror_contents_query, {source.kind});
  // IS TRUE makes it a hashed subplan, whose cost does not depend on row estimates.
  const std::string jobs = source.jobs_where(
      "EXISTS (SELECT FROM listed WHERE wanted)"
      " AND (s.id IN (SELECT id FROM listed WHERE wanted)) IS TRUE");
  const Result there = queue_.call(fmt::format(
      fmt::runtime(mirror_pull_query), fmt::arg("schema", source.schema),
      fmt::arg("kind", source.kind), fmt::arg("workers", source.by_worker("array_agg(id) AS ids")),
      fmt::arg("jobs", jobs), fmt::arg("known", presets::sql_literal(here.text(0, 0))),
      fmt::arg("alive", presets::sql_literal(here.text(0, 1))),
      fmt::arg("requested", presets::sql_literal(here.text(0, 2)))));
  unmirrored_.at(source.kind) = there.integer(0, 2) > 0;
  control(R"(
      WITH noted AS (
        INSERT INTO ql3_watch.pulls VALUES ($1, pg_catalog.now(), NULL, $4) ON CONFLICT (kind)
        DO UPDATE SET pulled_at = excluded.pulled_at, error = NULL, unmirrored = $4)
      SELECT ql3_watch.store($1, $2, ARRAY(
        -- A worker that was alive when the pull began may have died, and its jobs been claimed.
        SELECT pg_catalog.unnest($3::bigint[])
        EXCEPT SELECT hash FROM ql3_watch.jobs
                WHERE kind = $1 AND id = ANY (ARRAY(SELECT id FROM ql3.claims WHERE kind = $1)))))",
          {source.kind, there.optional_text(0, 0), there.optional_text(0, 1),
           there.optional_text(0, 2)});
}

void Synchronizer::report_failure(Tracked& kind, const std::string& reason) {
  kind.due = BootClock::now() + pull_pause_min;
  if (std::exchange(kind.failure, reason) != reason) {
    log::error("{}: cannot read the queue: {}", kind.source.kind, reason);
  }
  try {
    control(
        "WITH noted AS (UPDATE ql3_watch.pulls SET error = $2, unmirrored = 0 WHERE kind = $1)"
        " SELECT 1",
        {kind.source.kind, reason});
  } catch (const StoreError& error) {
    // The supervisor reports this outage, and the mirror expires by itself.
    log::write(log::Rank::debug, error.what());
  }
}

}  // namespace ql3::cli::watch
