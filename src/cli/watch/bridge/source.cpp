#include "cli/watch/bridge/source.hpp"

#include <algorithm>
#include <map>
#include <stdexcept>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/presets/quoting.hpp"
#include "core/limits.hpp"

namespace ql3::cli::watch {

namespace {

// The same as in src/pg/source/survey.cpp.
constexpr const char* worker_key_columns[] = {"worker_name",
                                              "host",
                                              "pid",
                                              "pod",
                                              "namespace",
                                              "pod_uid",
                                              "boot_id",
                                              "pid_namespace",
                                              "incarnation",
                                              "incarnation_state",
                                              "incarnation_status",
                                              "started_at"};

// The extension skips other rows too.
std::string usable_job_condition() {
  return fmt::format("s.lost_at IS NOT NULL AND octet_length(s.id::text) BETWEEN 1 AND {}", id_max);
}

}  // namespace

bool Source::has(const std::string& column) const {
  return std::find(columns.begin(), columns.end(), column) != columns.end();
}

std::string Source::by_worker(const std::string& aggregates) const {
  std::string selected;
  std::vector<std::string> pairs, groups;
  for (const std::string column : worker_key_columns) {
    if (!has(column) || (column == "started_at" && has_start_time)) continue;
    const bool is_derived = has("worker_name") && (column == "host" || column == "pid");
    selected += is_derived
                    ? fmt::format(", CASE WHEN s.worker_name IS NULL THEN s.{0} END AS {0}", column)
                    : ", s." + column;
    pairs.push_back(fmt::format("'{0}', {0}", column));
    groups.push_back(column);
  }
  if (groups.empty()) groups.emplace_back("()");
  const std::string key =
      fmt::format("jsonb_strip_nulls(jsonb_build_object({}))::text", fmt::join(pairs, ", "));
  // OFFSET 0 keeps conditions on the key from being evaluated for each job.
  return fmt::format(
      "SELECT CASE WHEN octet_length({0}) <= 2048 THEN {0} ELSE '{{}}' END AS worker, {1}"
      " FROM (SELECT s.id, s.lost_at, {2} AS started{3} FROM {4} AS s WHERE {5}) AS job"
      " GROUP BY {6} HAVING count(*) > 0 OFFSET 0",
      key, aggregates, has_start_time ? "s.started_at" : "NULL::timestamptz", selected, view,
      usable_job_condition(), fmt::join(groups, ", "));
}

std::string Source::jobs_where(const std::string& condition) const {
  return fmt::format(
      "SELECT s.id::text, s.run_id::text, s.status::text, s.created_at, s.lost_at,"
      " to_jsonb(s.*) - '{{id,run_id,status,created_at,lost_at}}'::text[] AS source,"
      " hashtextextended((s.*)::text, 0) AS hash FROM {} AS s WHERE {} AND {}",
      view, usable_job_condition(), condition);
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
      fmt::format("SELECT attname, format_type(atttypid, NULL) FROM pg_attribute"
                  " WHERE attrelid = (SELECT typrelid FROM pg_type WHERE oid = pg_typeof(NULL::{}))"
                  " AND attnum > 0 AND NOT attisdropped",
                  name.view));
  std::map<std::string, std::string> types;
  for (int row = 0; row < rows.rows(); ++row) types.emplace(rows.text(row, 0), rows.text(row, 1));

  const std::string time_type = "timestamp with time zone";
  Source source{name, types["id"], {}};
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
  return source;
}

}  // namespace ql3::cli::watch
