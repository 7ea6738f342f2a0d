#include "client/survey/pg_store.hpp"

#include <fmt/format.h>

#include "client/database/claimed_rows.hpp"
#include "client/database/values.hpp"

namespace ql3 {

namespace {

std::string select_start_time(std::string_view column) {
  return fmt::format(
      R"(pg_catalog.to_char({} AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS.US"Z"'))", column);
}

// A form that the server reads back exactly, infinite times included, whatever DateStyle is.
std::string select_exact_time(std::string_view column) {
  return fmt::format("pg_catalog.to_jsonb({}) OPERATOR(pg_catalog.#>>) '{{}}'", column);
}

}  // namespace

const char* worker_state_name(WorkerState state) {
  switch (state) {
    case WorkerState::elsewhere: return "elsewhere";
    case WorkerState::dead: return "dead";
    case WorkerState::alive: return "alive";
    case WorkerState::unknown: break;
  }
  return "unknown";
}

Result PgSurveyStore::query(const std::string& statement, const std::vector<Parameter>& parameters,
                            Clock::Length limit) {
  const std::lock_guard lock(mutex_);
  return connection_.query(statement.c_str(), parameters, limit);
}

void PgSurveyStore::listen_for_exits() {
  const std::lock_guard lock(mutex_);
  connection_.listen(exit_channel, std::chrono::seconds(10));
}

bool PgSurveyStore::await_exit(Clock::Time until, std::stop_token stop) {
  const std::lock_guard lock(mutex_);
  return connection_.await_notification(until, std::move(stop));
}

std::set<std::string> PgSurveyStore::attached_kinds() {
  const Result rows = query("SELECT kind FROM ql3.ql3_kinds()", {});
  std::set<std::string> kinds;
  for (int row = 0; row < rows.rows(); ++row) kinds.emplace(rows.text(row, 0));
  return kinds;
}

DatabaseTime PgSurveyStore::read_clock() {
  return measure_database_time([this](const char* statement) { return query(statement, {}); });
}

DatabaseTime measure_database_time(const std::function<Result(const char*)>& query) {
  using std::chrono::microseconds;
  const Clock::Time sent = BootClock::now();
  const Result result = query(
      "SELECT (EXTRACT(epoch FROM pg_catalog.clock_timestamp())"
      " OPERATOR(pg_catalog.*) 1000000)::bigint");
  const Clock::Length half = (BootClock::now() - sent) / 2;
  return {microseconds(result.integer(0, 0)),
          std::chrono::duration_cast<microseconds>((sent + half).time_since_epoch()),
          std::chrono::ceil<microseconds>(half)};
}

SurveyBatch PgSurveyStore::read_workers(const std::string& kind, const SurveyPosition& from) {
  const Result rows =
      query(fmt::format("SELECT worker, jobs, {}, {}, {}, next_id"
                        " FROM ql3.ql3_survey($1::text, $2::timestamptz, $3::text)",
                        select_start_time("first_started_at"), select_start_time("last_started_at"),
                        select_exact_time("next_lost_at")),
            {kind, from.lost_at, from.id});
  SurveyBatch batch;
  for (int row = 0; row < rows.rows(); ++row) {
    batch.workers.emplace_back(
        rows.text(row, 0),
        Workload{rows.integer(row, 1), rows.optional_text(row, 2), rows.optional_text(row, 3)});
    if (!rows.is_null(row, 5)) {
      batch.next = SurveyPosition{rows.optional_text(row, 4), rows.optional_text(row, 5)};
    }
  }
  return batch;
}

JobsByWorker PgSurveyStore::read_jobs(const std::string& kind, const SurveyPosition& from,
                                      std::span<const std::string> workers) {
  static constexpr Word<Claimable> known[] = {
      {"now", Claimable::now}, {"early", Claimable::early}, {"no", Claimable::no}};
  const Result rows =
      query(fmt::format("SELECT worker, id, {}, {}, claim FROM ql3.ql3_survey_jobs("
                        "$1::text, $2::timestamptz, $3::text, workers => $4::text[])",
                        select_exact_time("lost_at"), select_start_time("started_at")),
            {kind, from.lost_at, from.id, array_parameter(workers)});
  JobsByWorker jobs;
  for (int row = 0; row < rows.rows(); ++row) {
    jobs[std::string(rows.text(row, 0))].push_back(
        {std::string(rows.text(row, 1)), std::string(rows.text(row, 2)), rows.optional_text(row, 3),
         meaning_of(rows.text(row, 4), known)});
  }
  return jobs;
}

std::vector<ClaimedTarget> PgSurveyStore::claim_jobs(const ClaimRequest& request,
                                                     const NamedJobs& jobs, const ClaimToken& token,
                                                     Clock::Length limit) {
  std::vector<Parameter> parameters = claim_parameters(request, token);
  for (const auto* const array : {&jobs.surveyed_kinds, &jobs.kinds, &jobs.ids, &jobs.lost_ats}) {
    parameters.push_back(array->empty() ? Parameter() : array_parameter(*array));
  }
  parameters.emplace_back(std::to_string(jobs.urgent));
  return read_claimed(
      query(select_claimed("ql3.ql3_claim_jobs($1::text, $2::integer, $3::interval, $4::uuid,"
                           " $5::text[], $6::text[], $7::text[], $8::text[], $9::timestamptz[],"
                           " $10::integer)"),
            parameters, limit));
}

std::vector<Concluded> PgSurveyStore::conclude_page(const Holder& holder,
                                                    std::span<const Conclusion> conclusions,
                                                    Clock::Length limit) {
  const std::lock_guard lock(mutex_);
  return conclude_batch(connection_, holder, conclusions, limit);
}

bool PgSurveyStore::report(const std::string& owner, const std::string& kind,
                           std::chrono::seconds valid_for, const WorkerResults& results) {
  std::vector<Parameter> workers, states, reasons, afters, befores;
  for (const auto& [worker, result] : results) {
    workers.emplace_back(worker);
    states.emplace_back(worker_state_name(result.state));
    reasons.emplace_back(result.reason);
    afters.push_back(result.alive_after);
    befores.push_back(result.alive_before);
  }
  return query(
             "SELECT ql3.ql3_report_workers($1::text, $2::text, $3::integer, $4::text[],"
             " $5::text[], $6::text[], $7::timestamptz[], $8::timestamptz[])",
             {owner, kind, std::to_string(valid_for.count()), array_parameter(workers),
              array_parameter(states), array_parameter(reasons), array_parameter(afters),
              array_parameter(befores)})
      .boolean(0, 0);
}

SightingsByName PgSurveyStore::read_sightings(const std::string& kind,
                                              std::span<const std::string> names) {
  const Result rows =
      query("SELECT name, place, facts FROM ql3.ql3_sightings($1::text, $2::text[])",
            {kind, array_parameter(names)});
  SightingsByName found;
  for (int row = 0; row < rows.rows(); ++row) {
    found[std::string(rows.text(row, 0))].push_back(
        {std::string(rows.text(row, 1)), std::string(rows.text(row, 2))});
  }
  return found;
}

void PgSurveyStore::record_sightings(const std::string& kind, const SightingsByName& sightings,
                                     std::span<const std::string> used_names) {
  std::vector<std::string> names, places, facts;
  for (const auto& [name, all] : sightings) {
    for (const Sighting& sighting : all) {
      names.push_back(name);
      places.push_back(sighting.place);
      facts.push_back(sighting.facts);
    }
  }
  query("SELECT ql3.ql3_record_sightings($1::text, $2::text[], $3::text[], $4::text[], $5::text[])",
        {kind, array_parameter(names), array_parameter(places), array_parameter(facts),
         array_parameter(used_names)});
}

}  // namespace ql3
