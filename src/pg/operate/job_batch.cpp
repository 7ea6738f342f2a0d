#include "pg/operate/job_batch.hpp"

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

// One row per worker, so that neither the key nor a result tuple is built for each job.
const char* job_batch_query(const source_plans& plans, const source& from, job_range range) {
  const char* const condition =
      psprintf("%s AND pg_catalog.octet_length(s.id::pg_catalog.text) BETWEEN 1 AND %d AND s.run_id IS NOT NULL",
               job_range_condition(plans, range), static_cast<int>(id_max));
  survey_text const text =
      survey_text_of(plans, from, condition, ", s.run_id::pg_catalog.text, s.status::pg_catalog.text");
  return psprintf(
      "SELECT %s, pg_catalog.array_agg(b.id::pg_catalog.text), pg_catalog.array_agg(b.run_id),"
      "       pg_catalog.array_agg(b.status), pg_catalog.array_agg(b.lost_at), pg_catalog.array_agg(b.started),"
      "       pg_catalog.array_agg(b.nth), pg_catalog.count(*)"
      "  FROM (SELECT o.*, pg_catalog.row_number() OVER (ROWS UNBOUNDED PRECEDING) AS nth FROM (%s) AS o) AS b"
      " GROUP BY %s HAVING pg_catalog.count(*) > 0",
      text.key, text.batch, text.group_by);
}

struct job_column : array_elements {
  using array_elements::array_elements;

  // Array elements are never compressed or stored out of line.
  std::string_view text(int at) const {
    auto* const value = reinterpret_cast<varlena*>(DatumGetPointer(values[at]));
    return {VARDATA_ANY(value), VARSIZE_ANY_EXHDR(value)};
  }
  instant time(int at) const { return DatumGetTimestampTz(values[at]); }
};

std::span<const listed_job> keep_listed_jobs(const rows& found) {
  std::size_t count = 0;
  for (int row = 0; row < found.size(); ++row) count += static_cast<std::size_t>(found.number(row, 8));
  auto* const jobs = call([&] { return static_cast<listed_job*>(palloc(count * sizeof(listed_job))); });
  listed_job* next = jobs;
  for (int row = 0; row < found.size(); ++row) {
    std::string_view const worker = keep_text(found.text(row, 1));
    job_column const ids(found.datum(row, 2, TEXTARRAYOID), TEXTOID);
    job_column const runs(found.datum(row, 3, TEXTARRAYOID), TEXTOID);
    job_column const statuses(found.datum(row, 4, TEXTARRAYOID), TEXTOID);
    job_column const lost_ats(found.datum(row, 5, timestamptz_array), TIMESTAMPTZOID);
    job_column const starts(found.datum(row, 6, timestamptz_array), TIMESTAMPTZOID);
    job_column const numbers(found.datum(row, 7, int8_array), INT8OID);
    for (int at = 0; at < ids.count; ++at, ++next) {
      auto const position = static_cast<std::size_t>(DatumGetInt64(numbers.values[at]) - 1);
      new (next) listed_job{{ids.text(at), runs.text(at), {}, {}, lost_ats.time(at), {}}, worker, {}, position};
      if (!statuses.nulls[at]) next->row.status = statuses.text(at);
      if (!starts.nulls[at]) next->started_at = starts.time(at);
    }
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
      // A table of workers that was analyzed while empty would otherwise be compared whole with every job.
      set_local("enable_material", "off", GUC_ACTION_LOCAL);
      Oid types[] = {TIMESTAMPTZOID, TEXTOID, INT8OID};
      return prepare_on_source(job_batch_query(plans, reader.from(), range), 3, types);
    }));
    params const given = params().time(position.lost_at).text(position.id).number(job_batch_size);
    jobs = keep_listed_jobs(run_plan(plan.get(), given, 0, sight::fresh));
    reader.note_row_security(plan.get());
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
  wanted.now.id = id;  // another spelling of the id must not match
  std::optional<listed_job> const job = read_worker_of(reader, wanted.now);
  require_readable(reader);
  return job;
}

std::optional<listed_job> read_worker_of(source_reader& reader, const facts& listed) {
  survey_position const position{listed.lost_at, listed.id};
  for (listed_job job : read_job_range(reader, job_range::at_position, position)) {
    job.row.created_at = listed.created_at;
    if (job.row.id == listed.id) return job;
  }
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
  return sources_of(kind_list{kind}, granted_kinds(profiles))[0];
}

}  // namespace ql3::pg
