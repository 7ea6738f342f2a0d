#include "pg/source/survey.hpp"

#include "core/survey_query.hpp"
#include "pg/server/compat.hpp"
#include "pg/source/plans.hpp"

namespace ql3::pg {

namespace {

column_sort sort_of_column(Oid relation, const char* column) {
  AttrNumber const number = get_attnum(relation, column);
  if (number <= 0) return column_sort::absent;
  Oid const type = get_atttype(relation, number);
  if (type == TEXTOID || type == VARCHAROID) return column_sort::text;
  if (type == INT2OID || type == INT4OID || type == INT8OID || type == UUIDOID) return column_sort::exact;
  return type == TIMESTAMPTZOID ? column_sort::time : column_sort::other;
}

}  // namespace

survey_text survey_text_of(const source_plans& plans, const source& from, const char* condition, const char* columns) {
  identity_sorts sorts{};
  for (std::size_t at = 0; at < sorts.size(); ++at) sorts[at] = sort_of_column(plans.relation, identity_columns[at]);
  worker_grouping const grouping = group_by_worker(sorts);
  return {psprintf("SELECT %s%s FROM %s AS s WHERE s.id IS NOT NULL AND %s ORDER BY s.lost_at, s.id LIMIT $3",
                   grouping.columns.c_str(), columns, quote_qualified_identifier(from.schema.data(), from.name.data()),
                   condition),
          pstrdup(grouping.key.c_str()), pstrdup(grouping.group_by.c_str())};
}

namespace {

enum class survey_of { workers, jobs };

constexpr column_type surveyed_worker_layout[] = {{"worker", TEXTOID},
                                                  {"jobs", INT8OID},
                                                  {"oldest", TIMESTAMPTZOID},
                                                  {"started", TIMESTAMPTZOID},
                                                  {"next_lost_at", TIMESTAMPTZOID},
                                                  {"next_id", TEXTOID}};
constexpr column_type surveyed_job_layout[] = {
    {"worker", TEXTOID}, {"id", TEXTOID}, {"lost_at", TIMESTAMPTZOID}, {"started", TIMESTAMPTZOID}};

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
    // Only the survey itself is planned each time. The setting force_custom_plan would also reach the statements of
    // each function that the source calls for a job.
    set_local("plan_cache_mode", "auto", GUC_ACTION_LOCAL);
    if (plan != nullptr) return;
    Oid types[] = {TIMESTAMPTZOID, TEXTOID, INT8OID, TEXTARRAYOID};
    survey_text const text =
        survey_text_of(plans, from, batch.after ? after_place(plans) : "s.lost_at IS NOT NULL", "");
    around_batch const query = what == survey_of::workers ? workers_of_batch(text.key, text.group_by, "$3")
                                                          : jobs_of_batch(text.key, text.group_by, "$4");
    plan = prepare_on_source(psprintf("%s%s%s", query.before.c_str(), text.batch, query.after.c_str()), 4, types,
                             CURSOR_OPT_CUSTOM_PLAN);
  });
  params given;
  if (batch.after) given.time(batch.after->lost_at).text(batch.after->id);
  else given.null().null();
  given.number(batch.size);
  if (workers) given.add(*workers);
  else given.null();
  return run_plan(plan, given, 0, sight::fresh);
}

template <class Row, const auto& Layout, class Convert>
std::span<const Row> read_survey(source_reader& reader, survey_of what, const survey_batch& batch,
                                 std::optional<Datum> workers, Convert convert) {
  std::span<const Row> result;
  auto body = [&](source_plans& plans) {
    rows const found = run_survey(plans, reader.from(), what, batch, workers);
    auto const count = static_cast<std::size_t>(found.size());
    Row* const kept = call([&] { return static_cast<Row*>(palloc(count * sizeof(Row))); });
    typed_rows<Layout> const typed(found);
    for (int at = 0; at < found.size(); ++at) new (kept + at) Row(convert(typed[at]));
    result = {kept, count};
  };
  return reader.read_with(body) ? result : std::span<const Row>();
}

}  // namespace

std::span<const surveyed_worker> survey_workers(source_reader& reader, const survey_batch& batch) {
  return read_survey<surveyed_worker, surveyed_worker_layout>(
      reader, survey_of::workers, batch, {}, [](const row_columns<surveyed_worker_layout>& row) {
        surveyed_worker worker{keep_text(row.text(1)), row.number(2), row.maybe_time(3), row.maybe_time(4), {}};
        if (row.has(5)) worker.next = survey_position{row.time(5), keep_text(row.text(6))};
        return worker;
      });
}

std::span<const surveyed_job> survey_jobs(source_reader& reader, const survey_batch& batch,
                                          std::optional<Datum> workers) {
  std::string_view worker;
  return read_survey<surveyed_job, surveyed_job_layout>(
      reader, survey_of::jobs, batch, workers, [&](const row_columns<surveyed_job_layout>& row) {
        if (row.text(1) != worker) worker = keep_text(row.text(1));
        return surveyed_job{worker, keep_text(row.text(2)), row.time(3), row.maybe_time(4)};
      });
}

}  // namespace ql3::pg
