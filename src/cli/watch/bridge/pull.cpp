#include "cli/watch/bridge/pull.hpp"

#include <algorithm>
#include <unordered_set>

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/watch/bridge/outbox.hpp"
#include "core/job_columns.hpp"

namespace ql3::cli::watch {

namespace {

constexpr std::int64_t mirrored_jobs_max = 20'000;
constexpr int oldest_healthy_jobs_max = 100;
// The control database needs about ten times the size of the rows that one statement stores.
constexpr int stored_rows_max = 1'000;

constexpr const char* pull_batch_query =
#include "cli/watch/bridge/sql/pull_batch.sql.inc"
    ;

constexpr const char* mirror_contents_query = R"(
SELECT pg_catalog.to_json(ARRAY(SELECT hash FROM ql3_watch.jobs WHERE kind = $1 ORDER BY lost_at)),
       ARRAY(SELECT pg_catalog.hashtextextended(worker, 0) FROM ql3.workers
              WHERE kind = $1 AND fresh AND state = 'alive'
                AND alive_after IS NULL AND alive_before IS NULL),
       ARRAY(SELECT id FROM ql3_watch.requests WHERE kind = $1 AND id IS NOT NULL))";

// A long pull that makes progress keeps the mirror readable.
constexpr const char* store_batch_statement = R"(
WITH noted AS (UPDATE ql3_watch.pulls SET pulled_at = pg_catalog.now() WHERE kind = $1)
SELECT ql3_watch.store($1, $2, '{}'))";

constexpr const char* finish_pull_statement = R"(
WITH noted AS (
  INSERT INTO ql3_watch.pulls VALUES ($1, pg_catalog.now(), NULL, $3, $4, $5, $6) ON CONFLICT (kind)
  DO UPDATE SET pulled_at = excluded.pulled_at, error = NULL, unmirrored = $3, left_out = $4,
                checked_elsewhere = $5, healthy = $6)
SELECT ql3_watch.store($1, NULL, ARRAY(
  -- A worker that was alive when the pull began may have died, and its jobs been claimed.
  SELECT pg_catalog.unnest($2::bigint[])
  EXCEPT SELECT hash FROM ql3_watch.jobs
          WHERE kind = $1 AND id = ANY (ARRAY(SELECT id FROM ql3.claims WHERE kind = $1)))))";

using RowHashes = std::vector<std::int64_t>;

RowHashes parse_hashes(const Parameter& json) {
  return nlohmann::json::parse(json.value_or("[]")).get<RowHashes>();
}

std::string hash_array(std::span<const std::int64_t> hashes) {
  return fmt::format("{{{}}}", fmt::join(hashes, ","));
}

std::string shown_columns_literal() {
  return fmt::format("'{{{},{}}}'", fmt::join(job_type_columns, ","), wrapper_host_column);
}

// The rows of the WITH query `oldest`. To find them by age, a preset would sort all its jobs again.
std::string oldest_jobs_query(const Source& source, const SurveyPosition& from) {
  if (source.is_preset && !source.reads_names) {
    return source.jobs_where("s.id = ANY (ARRAY(SELECT id FROM oldest))");
  }
  // With ORDER BY, a plan that sorts would convert the columns of every job to JSON.
  return fmt::format("{} LIMIT {}",
                     source.jobs_where("(s.id IN (SELECT id FROM oldest)) IS TRUE", from),
                     oldest_healthy_jobs_max);
}

// Adds one batch to the value of ql3_watch.pulls.healthy.
void add_healthy_jobs(nlohmann::json& healthy, const Parameter& counts, const Parameter& oldest) {
  if (oldest) healthy["oldest"] = nlohmann::json::parse(*oldest);
  nlohmann::json& workers = healthy["workers"];
  const auto batch = nlohmann::json::parse(counts.value_or("{}"));
  for (const auto& [hash, jobs] : batch.items()) {
    workers[hash] = workers.value(hash, std::int64_t{0}) + jobs.get<std::int64_t>();
  }
}

// `lines` has a JSON object for each row.
void store_rows(Connection& control, const std::string& kind, std::string_view lines) {
  do {
    std::string rows;
    for (int count = 0; count < stored_rows_max && !lines.empty(); ++count) {
      const std::size_t length = std::min(lines.find('\n'), lines.size());
      if (count > 0) rows += ',';
      rows += lines.substr(0, length);
      lines.remove_prefix(std::min(length + 1, lines.size()));
    }
    const Parameter parameters[] = {kind, "[" + rows + "]"};
    control.query(store_batch_statement, parameters, control_call_limit);
  } while (!lines.empty());
}

}  // namespace

std::int64_t pull_jobs(Connection& control, Remote& queue, const Source& source,
                       const PullOptions& options) {
  const Parameter kind = source.kind;
  const Result here = control.query(mirror_contents_query, {&kind, 1}, control_call_limit);
  RowHashes unseen = parse_hashes(here.optional_text(0, 0));
  ScriptValues values = {
      {"home", source.schema},
      {"kind", presets::sql_literal(source.kind)},
      {"workers", source.by_worker("array_agg(id) AS ids, array_agg(lost_at) AS lost_ats")},
      {"detail_columns", shown_columns_literal()},
      {"next", Source::next_position}};
  nlohmann::json healthy = {{"oldest", nlohmann::json::array()},
                            {"workers", nlohmann::json::object()}};
  std::int64_t alive = 0, others = 0;
  source.batch.begin_round();
  for (SurveyPosition from;;) {
    const std::int64_t room = options.mirrors_all
                                  ? BatchSize::largest
                                  : std::max<std::int64_t>(mirrored_jobs_max - others, 0);
    // The oldest rows that were not seen yet. A row beyond them is merely transferred again.
    const auto known =
        std::span(unseen).first(std::min<std::size_t>(unseen.size(), 2 * BatchSize::largest));
    values["batch"] = source.batch_tables(from);
    values["oldest_jobs"] = oldest_jobs_query(source, from);
    values["room"] = std::to_string(room);
    values["oldest_room"] = std::to_string(from.id ? 0 : oldest_healthy_jobs_max);
    Recurring call;
    values["alive"] = call.argument(here.text(0, 1), "bigint[]");
    values["requested"] = call.argument(here.text(0, 2), "text[]");
    values["known"] = call.argument(hash_array(known), "bigint[]");
    // IS TRUE makes it a hashed subplan, whose cost does not depend on row estimates.
    values["jobs"] = source.jobs_where(
        "EXISTS (SELECT FROM wanted) AND (s.id IN (SELECT id FROM wanted)) IS TRUE", from);
    const Result there =
        source.read_batch(queue, call, fill_script(pull_batch_query, values), from);

    const RowHashes hashes = parse_hashes(there.optional_text(0, 1));
    const std::unordered_set<std::int64_t> seen(hashes.begin(), hashes.end());
    std::erase_if(unseen, [&](std::int64_t hash) { return seen.contains(hash); });
    alive += there.integer(0, 2);
    others += there.integer(0, 3);
    add_healthy_jobs(healthy, there.optional_text(0, 6), there.optional_text(0, 7));
    const bool is_last = there.is_null(0, 4);
    const std::string_view changed = there.is_null(0, 0) ? std::string_view() : there.text(0, 0);
    if (!changed.empty() || !is_last) store_rows(control, source.kind, changed);
    if (is_last) {
      const std::int64_t left_out =
          options.mirrors_all ? 0 : std::max<std::int64_t>(others - mirrored_jobs_max, 0);
      const Parameter parameters[] = {kind,
                                      hash_array(unseen),
                                      std::to_string(alive),
                                      std::to_string(left_out),
                                      options.is_checked_elsewhere ? "true" : "false",
                                      healthy.dump()};
      control.query(finish_pull_statement, parameters, control_call_limit);
      return alive + left_out;
    }
    from = {there.optional_text(0, 4), there.optional_text(0, 5)};
    options.between_batches();
  }
}

}  // namespace ql3::cli::watch
