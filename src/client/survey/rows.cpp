#include "client/survey/rows.hpp"

#include <fmt/format.h>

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

std::string select_surveyed_workers(std::string_view from) {
  return fmt::format("SELECT worker, jobs, {}, {}, {}, next_id FROM {}",
                     select_start_time("first_started_at"), select_start_time("last_started_at"),
                     select_exact_time("next_lost_at"), from);
}

SurveyBatch read_surveyed_workers(const Result& rows) {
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

std::string select_surveyed_jobs(std::string_view from) {
  return fmt::format("SELECT worker, id, {}, {}, claim FROM {}", select_exact_time("lost_at"),
                     select_start_time("started_at"), from);
}

JobsByWorker read_surveyed_jobs(const Result& rows) {
  static constexpr Word<Claimable> known[] = {
      {"now", Claimable::now}, {"early", Claimable::early}, {"no", Claimable::no}};
  JobsByWorker jobs;
  for (int row = 0; row < rows.rows(); ++row) {
    jobs[std::string(rows.text(row, 0))].push_back(
        {std::string(rows.text(row, 1)), std::string(rows.text(row, 2)), rows.optional_text(row, 3),
         meaning_of(rows.text(row, 4), known)});
  }
  return jobs;
}

SightingsByName read_sighting_rows(const Result& rows) {
  SightingsByName found;
  for (int row = 0; row < rows.rows(); ++row) {
    found[std::string(rows.text(row, 0))].push_back(
        {std::string(rows.text(row, 1)), std::string(rows.text(row, 2))});
  }
  return found;
}

SightingColumns::SightingColumns(const SightingsByName& sightings) {
  for (const auto& [name, all] : sightings) {
    for (const Sighting& sighting : all) {
      names.push_back(name);
      places.push_back(sighting.place);
      facts.push_back(sighting.facts);
    }
  }
}

}  // namespace ql3
