// ql3_jobs and ql3_job_groups. They only read, also on a standby.
#include <algorithm>
#include <limits>

#include "pg/dispatch/judge.hpp"
#include "pg/operate/job_state.hpp"
#include "pg/recovery/invalid_rows.hpp"
#include "pg/server/memory.hpp"
#include "pg/server/result_set.hpp"

namespace ql3::pg {

namespace {

constexpr std::size_t counted_jobs_max = 250'000;

// Calls `visit(jobs, classifier)` for each batch until it returns false. Memory is released after each batch.
template <class Visit>
void each_job_batch(source_reader& reader, Visit&& visit) {
  job_classifier prototype(reader.from().kind);
  prototype.preload_workers();
  std::optional<survey_position> after;
  for (;;) {
    check_for_interrupts();
    scratch step;
    std::span<const listed_job> const jobs = read_job_batch(reader, after);
    job_classifier classifier = prototype;  // what it caches lasts only for this batch
    if (jobs.empty() || !visit(jobs, classifier) || jobs.size() < job_batch_size) return;
    for (const listed_job& job : jobs)
      if (job.position == jobs.size() - 1)
        after = survey_position{job.row.lost_at, in_memory(step.outer(), [&] { return keep_text(job.row.id); })};
  }
}

// The verdicts are read after the source, with a later snapshot. A job that was requeued in between is not dead.
bool has_left_source(source_reader& reader, const listed_job& job, const job_status& status) {
  if (!status.last_check.was_just_applied) return false;
  wanted_row wanted{job.row.id, job.row.lost_at, false, {}};
  reader.look_up_bare(&wanted, 1);
  return !wanted.listed || !wanted.now.same_incident(job.row.run_id, job.row.status, job.row.lost_at);
}

struct job_filter {
  std::optional<std::string_view> state_name;
  std::optional<std::string_view> search;
  std::int32_t room;
  std::int32_t skip = 0;

  // Whether the next matching job is on the requested page.
  bool takes_next() {
    if (skip > 0) {
      --skip;
      return false;
    }
    if (room == 0) return false;
    --room;
    return true;
  }

  bool accepts(const listed_job& job, const job_status& status) const {
    if (state_name && *state_name != name_of(status.shown)) return false;
    auto const matches = [&](std::string_view text) {
      auto const lower = [](char c) { return c >= 'A' && c <= 'Z' ? c - 'A' + 'a' : c; };
      auto const same_letter = [&](char a, char b) { return lower(a) == lower(b); };
      return std::search(text.begin(), text.end(), search->begin(), search->end(), same_letter) != text.end();
    };
    return !search || matches(job.row.id) || matches(job.worker) || matches(status.reason);
  }
};

job_filter read_job_filter(const arguments& given) {
  job_filter filter{given.maybe_text(2), given.maybe_text(3), std::numeric_limits<std::int32_t>::max()};
  if (filter.state_name && std::count(std::begin(job_state_names), std::end(job_state_names), *filter.state_name) == 0)
    throw error(sqlstate::invalid_parameter, "state must be alive, unchecked, unknown, dead or parked");
  if (!given.is_null(4)) filter.room = given.number32(4, "max_rows");
  if (filter.room < 1) throw error(sqlstate::invalid_parameter, "max_rows must be at least 1");
  filter.skip = given.number32(5, "skip_rows");
  if (filter.skip < 0) throw error(sqlstate::invalid_parameter, "skip_rows must not be negative");
  return filter;
}

void add_job_row(result_set& result, std::string_view kind, const listed_job& job, const job_status& status) {
  result_row row;
  row.text(kind).text(job.row.id).text(name_of(status.shown)).text(job.worker).text(status.reason);
  row.time(status.last_check.at).text(job.row.run_id).time(job.row.lost_at).text(attempt_key(job, status));
  row.number(status.version).boolean(status.last_check.needs_force()).into(result);
}

// Classifies in the batch's order, in which each worker is loaded once, and returns rows in the source's order.
void list_matching_jobs(source_reader& reader, job_filter filter, result_set& result) {
  struct entry {
    const listed_job* job;  // nullptr unless it matches
    bool is_on_page;        // even if no earlier job drops out
    job_status status;
  };
  control_filter const controls(reader.from().kind);
  bool const accepts_all = !filter.state_name && !filter.search;
  each_job_batch(reader, [&](std::span<const listed_job> jobs, job_classifier& classifier) {
    auto* const ordered = call([&] { return static_cast<entry*>(palloc0(jobs.size() * sizeof(entry))); });
    for (const listed_job& job : jobs)
      if (accepts_all || filter.accepts(job, classifier.classify_quickly(job, controls)))
        ordered[job.position].job = &job;
    job_filter page = filter;
    for (entry& each : std::span(ordered, jobs.size())) each.is_on_page = each.job != nullptr && page.takes_next();
    for (const listed_job& job : jobs)
      if (ordered[job.position].is_on_page) ordered[job.position].status = classifier.classify(job);
    for (entry& each : std::span(ordered, jobs.size())) {
      if (each.job == nullptr || !filter.takes_next()) continue;
      if (!each.is_on_page) each.status = classifier.classify(*each.job);
      if (filter.accepts(*each.job, each.status) && !has_left_source(reader, *each.job, each.status))
        add_job_row(result, reader.from().kind, *each.job, each.status);
      else ++filter.room;  // a caller takes a short page for the last one
    }
    return filter.room > 0;
  });
  require_readable(reader);
}

Datum sql_jobs(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  std::string_view const kind = given.kind(0);
  job_filter const filter = read_job_filter(given);
  result_set result(fcinfo);
  in_reading_session([&] {
    source_reader reader(job_source(any_profile, kind));
    if (given.is_null(1)) return list_matching_jobs(reader, filter, result);
    std::optional<listed_job> const job = read_listed_job(reader, given.id(1));
    if (!job) return;
    job_status const status = job_classifier(kind).classify(*job);
    if (filter.skip == 0 && filter.accepts(*job, status) && !has_left_source(reader, *job, status))
      add_job_row(result, kind, *job, status);
  });
  return Datum(0);
}

// Adjacent jobs with the same worker, state and reason. The reasons of live jobs are not told apart.
struct job_group {
  const listed_job* first;
  job_status status;
  std::int64_t jobs;

  bool absorb(const listed_job& job, const job_status& other) {
    if (job.worker != first->worker || other.shown != status.shown) return false;
    if (other.shown != job_state::alive && other.reason != status.reason) return false;
    status.last_check.at = std::min(status.last_check.at, other.last_check.at);
    ++jobs;
    return true;
  }

  void add_to(result_set& result, std::string_view kind) const {
    result_row row;
    row.text(kind).text(name_of(status.shown)).number(jobs).text(first->worker).text(status.reason);
    row.time(status.last_check.at).text(first->row.id).into_any(result);
  }
};

void count_job_groups(const source& from, result_set& result) {
  source_reader reader(from);
  control_filter const controls(from.kind);
  std::size_t seen = 0;
  each_job_batch(reader, [&](std::span<const listed_job> jobs, job_classifier& classifier) {
    seen += jobs.size();
    if (seen > counted_jobs_max) return false;
    std::optional<job_group> group;
    for (const listed_job& job : jobs) {
      job_status const status = classifier.classify_quickly(job, controls);
      if (has_left_source(reader, job, status) || (group && group->absorb(job, status))) continue;
      if (group) group->add_to(result, from.kind);
      group = {&job, status, 1};
    }
    if (group) group->add_to(result, from.kind);
    return true;
  });
  check_first_rows(reader, counted_jobs_max, job_batch_size);
  result_row row;
  row.text(from.kind).null().number(0).null();
  if (reader.flaw() != nullptr) row.text(reader.flaw());
  else row.null();
  row.null().null().boolean(is_supervised(from.kind)).text(from.paused);
  if (reader.is_blind())
    row.text((message_text<320>() << std::string_view(reader.why().message) << " (SQLSTATE "
                                  << std::string_view(reader.why().sqlstate) << ")")
                 .view());
  else if (reader.is_partial()) row.text(reader.on_row_security().what);
  else row.null();
  row.boolean(seen > counted_jobs_max).into(result);
}

Datum sql_job_groups(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  result_set result(fcinfo);
  in_reading_session([&] {
    if (!given.is_null(0)) return count_job_groups(job_source(any_profile, given.kind(0)), result);
    granted_kinds const mine(any_profile);
    for (const source& each : attached_sources())
      if (each.kind != dispatch_kind && mine.has(each.kind)) count_job_groups(each, result);
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_jobs, ql3::pg::sql_jobs)
QL3_FUNCTION(ql3_job_groups, ql3::pg::sql_job_groups)
