#include "pg/oncall/job_batch.hpp"

#include <memory>

#include "pg/dispatch/judge.hpp"
#include "pg/server/compat.hpp"
#include "pg/source/plans.hpp"

namespace ql3::pg {

namespace {

enum class job_range { from_start, after_position, at_position };

const char* job_range_condition(const source_plans& plans, job_range range) {
  if (range == job_range::from_start) return "s.lost_at IS NOT NULL";
  if (range == job_range::after_position) return after_place(plans);
  if (plans.id_type == INT4OID || plans.id_type == INT8OID) return "s.lost_at = $1 AND s.id = $2::pg_catalog.int8";
  if (plans.id_type == UUIDOID) return "s.lost_at = $1 AND s.id = $2::pg_catalog.uuid";
  return "s.lost_at = $1 AND s.id::pg_catalog.text = $2";
}

// Grouping comes first, so that the key is built once per worker.
const char* job_batch_query(const source_plans& plans, const source& from, job_range range) {
  const char* const condition =
      psprintf("%s AND pg_catalog.octet_length(s.id::pg_catalog.text) BETWEEN 1 AND %d AND s.run_id IS NOT NULL",
               job_range_condition(plans, range), static_cast<int>(id_max));
  survey_text const text =
      survey_text_of(plans, from, condition, ", s.run_id::pg_catalog.text, s.status::pg_catalog.text");
  return psprintf(
      "SELECT g.worker, pg_catalog.unnest(g.ids), pg_catalog.unnest(g.runs), pg_catalog.unnest(g.statuses),"
      "       pg_catalog.unnest(g.lost_ats), pg_catalog.unnest(g.starts), pg_catalog.unnest(g.positions)"
      "  FROM (SELECT %s AS worker, pg_catalog.array_agg(b.id::pg_catalog.text) AS ids,"
      "               pg_catalog.array_agg(b.run_id) AS runs, pg_catalog.array_agg(b.status) AS statuses,"
      "               pg_catalog.array_agg(b.lost_at) AS lost_ats, pg_catalog.array_agg(b.started) AS starts,"
      "               pg_catalog.array_agg(b.nth) AS positions"
      "          FROM (SELECT o.*, pg_catalog.row_number() OVER (ROWS UNBOUNDED PRECEDING) AS nth FROM (%s) AS o) AS b"
      "         GROUP BY %s OFFSET 0) AS g",
      text.key, text.batch, text.group_by);
}

std::span<const listed_job> keep_listed_jobs(const rows& found) {
  auto const count = static_cast<std::size_t>(found.size());
  auto* const jobs = call([&] { return static_cast<listed_job*>(palloc(count * sizeof(listed_job))); });
  std::string_view worker;
  for (int at = 0; at < found.size(); ++at) {
    row_columns const row(found.tuple(at), found.descriptor());
    if (row.text(1) != worker) worker = keep_text(row.text(1));
    facts job{keep_text(row.text(2)), keep_text(row.text(3)), {}, {}, row.time(5), {}};
    if (row.has(4)) job.status = keep_text(row.text(4));
    new (jobs + at) listed_job{job, worker, row.maybe_time(6), static_cast<std::size_t>(row.number(7) - 1)};
  }
  return {jobs, count};
}

std::span<const listed_job> read_job_range(source_reader& reader, job_range range, const survey_position& position) {
  std::span<const listed_job> jobs;
  // Outlives the reader's subtransaction.
  std::unique_ptr<_SPI_plan, int (*)(SPIPlanPtr)> plan(nullptr, SPI_freeplan);
  auto body = [&](source_plans& plans) {
    plan.reset(call([&] {
      if (compat::memoize_setting != nullptr) set_local(compat::memoize_setting, "on", GUC_ACTION_LOCAL);
      set_local("enable_hashagg", "on", GUC_ACTION_LOCAL);
      Oid types[] = {TIMESTAMPTZOID, TEXTOID, INT8OID};
      return prepare_on_source(job_batch_query(plans, reader.from(), range), 3, types);
    }));
    params const given = params().time(position.lost_at).text(position.id).number(job_batch_size);
    jobs = keep_listed_jobs(run_plan(plan.get(), given, 0, sight::fresh));
  };
  return reader.read_with(body) ? jobs : std::span<const listed_job>();
}

}  // namespace

std::span<const listed_job> read_job_batch(source_reader& reader, const std::optional<survey_position>& after) {
  if (after) return read_job_range(reader, job_range::after_position, *after);
  return read_job_range(reader, job_range::from_start, {0, ""});
}

std::optional<listed_job> read_listed_job(source_reader& reader, std::string_view id) {
  wanted_row wanted{id, {}, false, {}};
  reader.look_up_bare(&wanted, 1);
  require_readable(reader);
  if (!wanted.listed) return std::nullopt;
  survey_position const position{wanted.now.lost_at, id};
  auto const jobs = read_job_range(reader, job_range::at_position, position);
  for (listed_job job : jobs) {
    job.row.created_at = wanted.now.created_at;
    if (job.row.id == id) return job;
  }
  require_readable(reader);
  return std::nullopt;
}

void require_readable(const source_reader& reader) {
  if (!reader.is_blind()) return;
  throw error(sqlstate::not_in_prerequisite_state,
              (message_text<512>() << "could not read the source of kind " << quoted{reader.from().kind} << ": "
                                   << std::string_view(reader.why().message))
                  .view())
      .named("blind");
}

source job_source(unsigned profiles, std::string_view kind) {
  if (kind == dispatch_kind)
    throw error(sqlstate::invalid_parameter, "a dispatch is not a job, and is never sent again",
                "Record its outcome with ql3 override.");
  return sources_of(bounded<std::string_view>{kind}, granted_kinds(profiles))[0];
}

}  // namespace ql3::pg
