// The select lists of a survey and their results, with and without the extension.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/connection.hpp"
#include "client/survey/store.hpp"

namespace ql3 {

// `from` is a FROM item with the columns of ql3_survey.
std::string select_surveyed_workers(std::string_view from);
SurveyBatch read_surveyed_workers(const Result& rows);

// `from` is a FROM item with the columns of ql3_survey_jobs.
std::string select_surveyed_jobs(std::string_view from);
JobsByWorker read_surveyed_jobs(const Result& rows);

// The rows have the columns name, place and facts.
SightingsByName read_sighting_rows(const Result& rows);

struct SightingColumns {
  explicit SightingColumns(const SightingsByName& sightings);

  std::vector<std::string> names;
  std::vector<std::string> places;
  std::vector<std::string> facts;
};

}  // namespace ql3
