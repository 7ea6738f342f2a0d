#include "pg/source/survey.hpp"

#include "core/worker_columns.hpp"
#include "pg/server/compat.hpp"
#include "pg/source/plans.hpp"

namespace ql3::pg {

namespace {

Oid optional_column_type(Oid relation, const char* column) {
  AttrNumber const number = get_attnum(relation, column);
  return number > 0 ? get_atttype(relation, number) : InvalidOid;
}

// An expression for the column that can be grouped by its exact value, whatever its type and collation.
const char* groupable(const char* column, Oid type) {
  if (type == TEXTOID || type == VARCHAROID) return psprintf("s.%s COLLATE pg_catalog.\"C\"", column);
  if (type == INT2OID || type == INT4OID || type == INT8OID || type == UUIDOID) return psprintf("s.%s", column);
  return psprintf("pg_catalog.to_jsonb(s.%s)", column);
}

}  // namespace

survey_text survey_text_of(const source_plans& plans, const source& from, const char* condition, const char* columns) {
  bool const has_name = OidIsValid(optional_column_type(plans.relation, "worker_name"));
  const char* started = "NULL::pg_catalog.timestamptz";
  const char* selected = columns;
  const char* pairs = "";
  const char* group_by = "";
  for (const char* const column : identity_columns) {
    Oid const type = optional_column_type(plans.relation, column);
    if (!OidIsValid(type)) continue;
    // A start time of another type cannot be aggregated, so it stays part of the identity.
    if (strcmp(column, "started_at") == 0 && type == TIMESTAMPTZOID) {
      started = "s.started_at";
      continue;
    }
    const char* value = groupable(column, type);
    // Presets derive host and pid from the name. Probes parse the name themselves, so this saves that work.
    if (has_name && (strcmp(column, "host") == 0 || strcmp(column, "pid") == 0))
      value = psprintf("CASE WHEN s.worker_name IS NULL THEN %s END", value);
    const char* const comma = *pairs == '\0' ? "" : ", ";
    selected = psprintf("%s, %s AS %s", selected, value, column);
    pairs = psprintf("%s%s'%s', b.%s", pairs, comma, column, column);
    group_by = psprintf("%s%sb.%s", group_by, comma, column);
  }
  const char* const json =
      psprintf("pg_catalog.jsonb_strip_nulls(pg_catalog.jsonb_build_object(%s))::pg_catalog.text", pairs);
  return {psprintf("SELECT s.id, s.lost_at, %s AS started%s FROM %s AS s WHERE s.id IS NOT NULL AND %s"
                   " ORDER BY s.lost_at, s.id LIMIT $3",
                   started, selected, quote_qualified_identifier(from.schema.data(), from.name.data()), condition),
          psprintf("CASE WHEN pg_catalog.octet_length(%s) <= %d THEN %s ELSE '{}' END", json, worker_key_max, json),
          *group_by == '\0' ? "()" : group_by};
}

namespace {

const char* workers_query(const survey_text& text) {
  return psprintf(
      "SELECT %s, pg_catalog.count(*), pg_catalog.min(b.started), pg_catalog.max(b.started),"
      "       pg_catalog.max(b.lost_at) FILTER (WHERE b.nth = $3),"
      "       pg_catalog.max(b.id::pg_catalog.text) FILTER (WHERE b.nth = $3)"
      "  FROM (SELECT o.*, pg_catalog.row_number() OVER (ROWS UNBOUNDED PRECEDING) AS nth FROM (%s) AS o) AS b"
      " GROUP BY %s HAVING pg_catalog.count(*) > 0",
      text.key, text.batch, text.group_by);
}

// Grouping comes first, and OFFSET 0 keeps it there, so that the key is built once per worker and not once per job.
const char* jobs_query(const survey_text& text) {
  return psprintf(
      "SELECT g.worker, j.id::pg_catalog.text, j.lost_at, j.started"
      "  FROM (SELECT %s AS worker, pg_catalog.array_agg(b.id) AS ids, pg_catalog.array_agg(b.lost_at) AS lost_ats,"
      "               pg_catalog.array_agg(b.started) AS starts FROM (%s) AS b GROUP BY %s OFFSET 0) AS g"
      " CROSS JOIN ROWS FROM (pg_catalog.unnest(g.ids), pg_catalog.unnest(g.lost_ats), pg_catalog.unnest(g.starts))"
      "       AS j (id, lost_at, started)"
      " WHERE ($4 IS NULL OR g.worker = ANY ($4)) AND pg_catalog.octet_length(j.id::pg_catalog.text) BETWEEN 1 AND %d",
      text.key, text.batch, text.group_by, static_cast<int>(id_max));
}

enum class survey_of { workers, jobs };

rows run_survey(source_plans& plans, const source& from, survey_of what, const survey_batch& batch,
                std::optional<Datum> workers) {
  SPIPlanPtr& plan = (what == survey_of::workers ? plans.survey_workers : plans.survey_jobs)[batch.after ? 1 : 0];
  planner_settings::need();
  call([&] {
    // Many jobs join the same row of a table of workers.
    if (compat::memoize_setting != nullptr) set_local(compat::memoize_setting, "on", GUC_ACTION_LOCAL);
    set_local("enable_hashagg", "on", GUC_ACTION_LOCAL);
    // That table is often empty when it is analyzed. A kept plan would go on comparing every job with all of it.
    set_local("enable_material", "off", GUC_ACTION_LOCAL);
    set_local("plan_cache_mode", "force_custom_plan", GUC_ACTION_LOCAL);
    if (plan != nullptr) return;
    Oid types[] = {TIMESTAMPTZOID, TEXTOID, INT8OID, TEXTARRAYOID};
    survey_text const text =
        survey_text_of(plans, from, batch.after ? after_place(plans) : "s.lost_at IS NOT NULL", "");
    plan = prepare_on_source(what == survey_of::workers ? workers_query(text) : jobs_query(text), 4, types);
  });
  params given;
  if (batch.after) given.time(batch.after->lost_at).text(batch.after->id);
  else given.null().null();
  given.number(batch.size);
  if (workers) given.add(*workers);
  else given.null();
  return run_plan(plan, given, 0, sight::fresh);
}

template <class Row, class Convert>
std::span<const Row> read_survey(source_reader& reader, survey_of what, const survey_batch& batch,
                                 std::optional<Datum> workers, Convert convert) {
  std::span<const Row> result;
  auto body = [&](source_plans& plans) {
    rows const found = run_survey(plans, reader.from(), what, batch, workers);
    auto const count = static_cast<std::size_t>(found.size());
    Row* const kept = call([&] { return static_cast<Row*>(palloc(count * sizeof(Row))); });
    for (int at = 0; at < found.size(); ++at)
      new (kept + at) Row(convert(row_columns(found.tuple(at), found.descriptor())));
    result = {kept, count};
  };
  return reader.read_with(body) ? result : std::span<const Row>();
}

}  // namespace

std::span<const surveyed_worker> survey_workers(source_reader& reader, const survey_batch& batch) {
  return read_survey<surveyed_worker>(reader, survey_of::workers, batch, {}, [](const row_columns& row) {
    surveyed_worker worker{keep_text(row.text(1)), row.number(2), row.maybe_time(3), row.maybe_time(4), {}};
    if (row.has(5)) worker.next = survey_position{row.time(5), keep_text(row.text(6))};
    return worker;
  });
}

std::span<const surveyed_job> survey_jobs(source_reader& reader, const survey_batch& batch,
                                          std::optional<Datum> workers) {
  std::string_view worker;
  return read_survey<surveyed_job>(reader, survey_of::jobs, batch, workers, [&](const row_columns& row) {
    if (row.text(1) != worker) worker = keep_text(row.text(1));
    return surveyed_job{worker, keep_text(row.text(2)), row.time(3), row.maybe_time(4)};
  });
}

}  // namespace ql3::pg
