#include "survey_query.hpp"

#include "limits.hpp"

namespace ql3 {

namespace {

// A form of the column that groups by its exact value, whatever its type and collation.
void append_groupable(survey_sql& sql, std::string_view column, column_sort sort) noexcept {
  if (sort == column_sort::text) {
    sql << "s." << column << " COLLATE pg_catalog.\"C\"";
  } else if (sort == column_sort::exact) {
    sql << "s." << column;
  } else {
    sql << "pg_catalog.to_jsonb(s." << column << ")";
  }
}

}  // namespace

worker_grouping group_by_worker(const identity_sorts& sorts) noexcept {
  static_assert(std::string_view(identity_columns[0]) == "worker_name");
  const bool has_name = sorts[0] != column_sort::absent;
  std::string_view started = "NULL::pg_catalog.timestamptz";
  worker_grouping grouping;
  survey_sql pairs;
  grouping.columns << "s.id, s.lost_at";
  for (std::size_t at = 0; at < sorts.size(); ++at) {
    const std::string_view column = identity_columns[at];
    if (sorts[at] == column_sort::absent) continue;
    // A start time of another type cannot be aggregated, so it stays part of the identity.
    if (column == "started_at" && sorts[at] == column_sort::time) {
      started = "s.started_at";
      continue;
    }
    // Presets derive host and pid from the name, and probes parse the name themselves.
    const bool is_derived = has_name && (column == "host" || column == "pid");
    grouping.columns << (is_derived ? ", CASE WHEN s.worker_name IS NULL THEN " : ", ");
    append_groupable(grouping.columns, column, sorts[at]);
    grouping.columns << (is_derived ? " END AS " : " AS ") << column;
    const std::string_view comma = pairs.view().empty() ? "" : ", ";
    pairs << comma << "'" << column << "', b." << column;
    grouping.group_by << comma << "b." << column;
  }
  grouping.columns << ", " << started << " AS started";
  if (pairs.view().empty()) grouping.group_by << "()";

  survey_sql json;
  json << "pg_catalog.jsonb_strip_nulls(pg_catalog.jsonb_build_object(" << pairs.view()
       << "))::pg_catalog.text";
  grouping.key << "CASE WHEN pg_catalog.octet_length(" << json.view() << ") <= " << worker_key_max
               << " THEN " << json.view() << " ELSE '{}' END";
  return grouping;
}

around_batch workers_of_batch(std::string_view key, std::string_view group_by,
                              std::string_view size) noexcept {
  around_batch query;
  query.before
      << "SELECT " << key << " AS worker, pg_catalog.count(*) AS jobs,"
      << " pg_catalog.min(b.started) AS first_started_at,"
      << " pg_catalog.max(b.started) AS last_started_at,"
      << " pg_catalog.max(b.lost_at) FILTER (WHERE b.nth = " << size << ") AS next_lost_at,"
      << " pg_catalog.max(b.id::pg_catalog.text) FILTER (WHERE b.nth = " << size << ") AS next_id"
      << " FROM (SELECT o.*, pg_catalog.row_number() OVER (ROWS UNBOUNDED PRECEDING) AS nth"
      << " FROM (";
  query.after << ") AS o) AS b GROUP BY " << group_by << " HAVING pg_catalog.count(*) > 0";
  return query;
}

// Grouping comes first, and OFFSET 0 keeps it there, so that the key is built once per worker and
// not once per job.
around_batch jobs_of_batch(std::string_view key, std::string_view group_by,
                           std::string_view workers) noexcept {
  around_batch query;
  query.before << "SELECT g.worker, j.id::pg_catalog.text, j.lost_at, j.started_at"
               << " FROM (SELECT " << key << " AS worker, pg_catalog.array_agg(b.id) AS ids,"
               << " pg_catalog.array_agg(b.lost_at) AS lost_ats,"
               << " pg_catalog.array_agg(b.started) AS starts FROM (";
  query.after << ") AS b GROUP BY " << group_by << " OFFSET 0) AS g"
              << " CROSS JOIN ROWS FROM (pg_catalog.unnest(g.ids), pg_catalog.unnest(g.lost_ats),"
              << " pg_catalog.unnest(g.starts)) AS j (id, lost_at, started_at)"
              << " WHERE (" << workers << " IS NULL OR g.worker = ANY (" << workers << "))"
              << " AND pg_catalog.octet_length(j.id::pg_catalog.text) BETWEEN 1 AND " << id_max;
  return query;
}

}  // namespace ql3
