#include "cli/queue_db/source.hpp"

#include <stdexcept>

#include <fmt/format.h>

#include "cli/queue_db/privileges.hpp"
#include "cli/presets/quoting.hpp"
#include "core/limits.hpp"
#include "core/survey_query.hpp"

namespace ql3::cli::watch {

// The extension skips other rows too. The planner expects one row in 200 to pass a plain BETWEEN,
// and would then join and sort the whole source to find the first batch.
std::string usable_job_condition() {
  return fmt::format(
      "s.lost_at IS NOT NULL"
      " AND CASE WHEN octet_length(s.id::text) BETWEEN 1 AND {} THEN true END IS NOT NULL",
      id_max);
}

namespace {

std::string select_batch(const Source& source, const std::string& columns,
                         const SurveyPosition& from) {
  std::string condition = usable_job_condition();
  if (from.lost_at && from.id) {
    condition += fmt::format(" AND (s.lost_at, s.id) > ({}::timestamptz, {}::{})",
                             presets::sql_literal(*from.lost_at), presets::sql_literal(*from.id),
                             source.types.at("id"));
  }
  return fmt::format("SELECT {} FROM {} AS s WHERE {} ORDER BY s.lost_at, s.id LIMIT {}", columns,
                     source.view, condition, source.batch.jobs());
}

column_sort sort_of_column(const Source& source, const std::string& column) {
  if (!source.has(column)) return column_sort::absent;
  const std::string& type = source.types.at(column);
  if (type == "text" || type == "character varying") return column_sort::text;
  if (type == "smallint" || type == "integer" || type == "bigint" || type == "uuid") {
    return column_sort::exact;
  }
  return type == "timestamp with time zone" ? column_sort::time : column_sort::other;
}

worker_grouping grouping_of(const Source& source) {
  identity_sorts sorts{};
  for (std::size_t at = 0; at < sorts.size(); ++at) {
    sorts[at] = sort_of_column(source, identity_columns[at]);
  }
  return group_by_worker(sorts);
}

std::string on_batch(const around_batch& query, const Source& source, const SurveyPosition& from) {
  return query.before.c_str() + select_batch(source, grouping_of(source).columns.c_str(), from) +
         query.after.c_str();
}

// Citus renames the keys of to_jsonb(s.*) to f1, f2 and so on. A function takes 100 arguments.
std::string additional_columns_json(const std::vector<std::string>& columns) {
  constexpr std::size_t pairs_max = 50;
  std::string json = "jsonb_build_object(";
  for (std::size_t at = 0; at < columns.size(); ++at) {
    if (at > 0) json += at % pairs_max == 0 ? ") || jsonb_build_object(" : ", ";
    json += presets::sql_literal(columns[at]) + ", s." + presets::sql_identifier(columns[at]);
  }
  return json + ")";
}

}  // namespace

bool Source::names_workers() const {
  return has("worker_name") || has("incarnation_state") || has("pod") || has("host");
}

// See few_jobs in queues/common/table.sql.
Source Source::sized_for(std::int64_t jobs) const {
  constexpr std::int64_t few_jobs_max = 200;
  Source sized = *this;
  if (!few_jobs.empty() && jobs > 0 && jobs <= few_jobs_max) {
    sized.view = fmt::format("{}(NULL::{})", few_jobs, view);
  }
  return sized;
}

// If many jobs have the same lost_at, the planner expects few after the position, and sorts them
// all for each batch.
std::string Source::batch_settings(const SurveyPosition& from) {
  return from.id ? "SET LOCAL enable_sort = off;" : "";
}

Result Source::read_batch(Remote& queue, Recurring call, const std::string& query,
                          const SurveyPosition& from) const {
  // A preset's view looks for most damage only while it is planned.
  const bool recurs = !from.id && (!is_preset || !intact.empty());
  if (recurs && is_preset) call.add(fmt::format("SELECT {}(true)", intact));
  call.add(query);
  if (recurs) return queue.call(*this, call);
  return queue.call(*this, batch_settings(from) + call.plain_script());
}

std::string Source::workers_query(const SurveyPosition& from) const {
  const worker_grouping grouping = grouping_of(*this);
  return on_batch(workers_of_batch(grouping.key, grouping.group_by, std::to_string(batch.jobs())),
                  *this, from);
}

std::string Source::jobs_query(const SurveyPosition& from,
                               std::span<const std::string> workers) const {
  const worker_grouping grouping = grouping_of(*this);
  return fmt::format(
      "WITH wanted (workers) AS (SELECT {}::text[]) {}", array_literal(workers),
      on_batch(jobs_of_batch(grouping.key, grouping.group_by, "(TABLE wanted)::text[]"), *this,
               from));
}

std::string Source::batch_tables(const SurveyPosition& from) const {
  std::string whole;
  std::string rows = select_batch(*this, grouping_of(*this).columns.c_str(), from);
  // Each read of such a source covers all its jobs, so jobs_where() shares this one.
  if (reads_names) {
    whole = fmt::format("whole_batch AS MATERIALIZED ({}), ", select_batch(*this, "*", from));
    rows = fmt::format("SELECT {} FROM whole_batch AS s", grouping_of(*this).columns.view());
  }
  return fmt::format(
      "{}batch AS MATERIALIZED ({}), batch_end AS MATERIALIZED ("
      "SELECT to_jsonb(lost_at) #>> '{{}}' AS lost_at, id::text FROM batch OFFSET {})",
      whole, rows, batch.jobs() - 1);
}

std::string Source::by_worker(const std::string& aggregates) const {
  const worker_grouping grouping = grouping_of(*this);
  // OFFSET 0 keeps conditions on the key from being evaluated for each job.
  return fmt::format(
      "SELECT {} AS worker, {} FROM batch AS b GROUP BY {} HAVING count(*) > 0 OFFSET 0",
      grouping.key.view(), aggregates, grouping.group_by.view());
}

std::string Source::jobs_where(const std::string& condition,
                               const std::optional<SurveyPosition>& from) const {
  std::string relation = view;
  if (from) relation = reads_names ? "whole_batch" : "(" + select_batch(*this, "*", *from) + ")";
  return fmt::format(
      "SELECT s.id::text, s.run_id::text, s.status::text, s.created_at, s.lost_at, {} AS source,"
      " hashtextextended((s.*)::text, 0) AS hash FROM {} AS s WHERE {} AND {}",
      additional_columns_json(columns), relation, usable_job_condition(), condition);
}

std::optional<std::string> find_invalid_row(Remote& queue, const SourceName& name) {
  // As many as ql3_job_groups() reads. The order and the settings select the index of the batches,
  // because the table may also have millions of finished jobs.
  constexpr int checked_rows_max = 250'000;
  const Result rows = queue.call(name, fmt::format(R"(
      SET LOCAL enable_sort = off; SET LOCAL enable_seqscan = off;
      (SELECT 'a null lost_at' FROM {0} AS s WHERE s.lost_at IS NULL
        ORDER BY s.lost_at, s.id LIMIT 1)
      UNION ALL
      SELECT CASE WHEN size IS NULL THEN 'a null ' WHEN size = 0 THEN 'an empty '
                  ELSE 'an over-long ' END || name
        FROM (SELECT s.id::text, s.run_id::text FROM {0} AS s
               ORDER BY s.lost_at, s.id LIMIT {1}) AS job,
             LATERAL (VALUES ('id', octet_length(id)), ('run_id', octet_length(run_id)))
             AS key (name, size)
       WHERE size IS NULL OR size NOT BETWEEN 1 AND {2}
       LIMIT 1)",
                                                   name.view, checked_rows_max, id_max));
  return rows.rows() == 0 ? std::nullopt : rows.optional_text(0, 0);
}

SourceName resolve_source(Connection& queue, const std::string& kind, const std::string& view,
                          const std::string& transition) {
  const bool has_arguments = transition.ends_with(')');
  const Parameter parameters[] = {
      view, has_arguments ? transition : transition + "(text,text,timestamptz,text,jsonb)"};
  const Result rows = queue.query(R"(
      SELECT vn.nspname, v.relname, fn.nspname, f.proname
        FROM pg_catalog.pg_class AS v JOIN pg_catalog.pg_namespace AS vn ON vn.oid = v.relnamespace,
             pg_catalog.pg_proc AS f JOIN pg_catalog.pg_namespace AS fn ON fn.oid = f.pronamespace
       WHERE v.oid = $1::regclass::oid AND f.oid = $2::regprocedure::oid
         AND f.prorettype = 'boolean'::regtype::oid AND NOT f.proretset
         AND pg_catalog.oidvectortypes(f.proargtypes)
             = 'text, text, timestamp with time zone, text, jsonb')",
                                  parameters, std::chrono::seconds(30));
  if (rows.rows() == 0) {
    throw std::invalid_argument(
        "--transition must take (text, text, timestamptz, text, jsonb) and return boolean");
  }
  const auto name = [&](int column) { return presets::sql_identifier(rows.text(0, column)); };
  return {kind, name(0), name(0) + "." + name(1), name(2) + "." + name(3)};
}

Source describe_source(Remote& queue, const SourceName& name) {
  const Result rows = queue.call(
      name, fmt::format("SELECT attname, format_type(atttypid, NULL), pg_get_userbyid(typowner)"
                        " FROM pg_attribute JOIN pg_type AS t ON typrelid = attrelid"
                        " WHERE t.oid = pg_typeof(NULL::{}) AND attnum > 0 AND NOT attisdropped",
                        name.view));
  std::map<std::string, std::string> types;
  for (int row = 0; row < rows.rows(); ++row) types.emplace(rows.text(row, 0), rows.text(row, 1));

  const std::string time_type = "timestamp with time zone";
  Source source{name, types, {}};
  for (const std::string column : {"id", "run_id", "status", "created_at", "lost_at"}) {
    if (types[column].empty()) {
      throw std::invalid_argument(fmt::format("{} has no column \"{}\"", name.view, column));
    }
    if (column.ends_with("_at") && types[column] != time_type) {
      throw std::invalid_argument(
          fmt::format("column \"{}\" of {} must be a timestamptz", column, name.view));
    }
    types.erase(column);
  }
  for (const auto& column : types) source.columns.push_back(column.first);
  source.has_start_time = types["started_at"] == time_type;
  source.view_owner = rows.text(0, 2);
  return source;
}

std::vector<Source> describe_sources(const ConnectionOptions& queue,
                                     const std::vector<SourceName>& names) {
  Connection catalog(queue);
  for (const SourceName& name : names) require_safe_login(catalog, name);
  catalog.drop();
  Remote remote(queue);
  std::vector<Source> sources;
  sources.reserve(names.size());
  for (const SourceName& name : names) sources.push_back(describe_source(remote, name));
  return sources;
}

}  // namespace ql3::cli::watch
