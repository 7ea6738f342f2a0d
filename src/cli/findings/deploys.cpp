#include "cli/findings/deploys.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/wording.hpp"

namespace ql3::cli::findings {

namespace {

constexpr int first_revision_with_shutdowns = 5;
constexpr const char* sparable_jobs_query =
    "SELECT count(*) AS jobs FROM @home@.@prefix@_deaths"
    " WHERE was_sparable AND died_at > now() - interval '7 days'";

}  // namespace

std::vector<Finding> examine_deploys(inspect::QueueReader& reader, const presets::Queue& queue) {
  if (queue.installed_revision < first_revision_with_shutdowns || queue.settings.spare_deploys ||
      queue.settings.table) {
    return {};
  }
  const nlohmann::json row = reader.rows(queue, sparable_jobs_query).at(0);
  const std::int64_t jobs = inspect::number_of(row, "jobs").value_or(0);
  if (jobs == 0) return {};
  return {{Severity::warn,
           "failed_by_deploy",
           queue.settings.kind,
           {},
           fmt::format("in the last 7 days, a shutdown used up the last attempt of {}",
                       oncall::counted(jobs, "job")),
           "pass --spare-deploys to ql3 watch or ql3 attach"}};
}

}  // namespace ql3::cli::findings
