#include "cli/oncall/given_up.hpp"

#include <algorithm>
#include <set>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/queue_facts.hpp"
#include "cli/output.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/script.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr int first_revision_with_reruns = 8;

// The preset's own table is also there under the extension, whose history has no fate.
constexpr const char* stored_failures_query = R"(
SELECT job_id, to_char(died_at AT TIME ZONE 'UTC', 'YYYY-MM-DD"T"HH24:MI:SS"Z"') AS failed_at
  FROM @home@.@prefix@_deaths WHERE failed AND {} ORDER BY died_at DESC, job_id LIMIT {})";
constexpr const char* failed_in_last_day = "died_at > now() - interval '1 day'";

// Presets of 1.7.0 also store a failure for an operator's requeue in a table without --fail.
bool can_give_up(inspect::QueueReader& reader, const presets::Queue& queue) {
  if (queue.settings.table && queue.settings.table->options.fail.empty()) return false;
  return !only_fails_jobs(queue) && reader.has_table(queue, "deaths");
}

// The user's own --fail may set another state than the library's, and a table that the user has
// partitioned has another key.
bool has_failed_state(const presets::Queue& queue) {
  if (!queue.settings.table || !queue.preset.declared) return true;
  const presets::JobTable& table = *queue.settings.table;
  return !queue.preset.declared_views.failed.empty() && table.key.size() == 1 &&
         table.key.front().name == "id" && table.options.fail == queue.preset.declared->fail;
}

std::vector<GivenUpJob> stored_failures(inspect::QueueReader& reader, const presets::Queue& queue,
                                        const std::string& condition, std::size_t limit,
                                        const watch::ScriptValues& values = {}) {
  std::vector<GivenUpJob> jobs;
  for (const nlohmann::json& row :
       reader.rows(queue, fmt::format(stored_failures_query, condition, limit), values)) {
    const std::string key = inspect::text_of(row, "job_id");
    jobs.push_back({id_in_key(queue, key), key, inspect::text_of(row, "failed_at")});
  }
  return jobs;
}

// Keeps the jobs that a view of queues/inspect lists, or else the others. Without it, all stay.
void filter_by_view(inspect::QueueReader& reader, const presets::Queue& queue, const char* name,
                    bool keeps_listed, std::vector<GivenUpJob>& jobs) {
  if (jobs.empty()) return;
  const std::string view = inspect::QueueReader::section(queue, name);
  if (view.empty()) return;
  std::vector<std::string> keys(jobs.size());
  std::ranges::transform(jobs, keys.begin(), &GivenUpJob::key);
  std::set<std::string> listed;
  for (const nlohmann::json& row :
       reader.rows(queue, fmt::format("SELECT key FROM ({}) AS job (key)", view),
                   {{"ids", presets::sql_literal(array_parameter(keys))}})) {
    listed.insert(inspect::text_of(row, "key"));
  }
  std::erase_if(jobs,
                [&](const GivenUpJob& job) { return listed.contains(job.key) != keeps_listed; });
}

void drop_retried_jobs(inspect::QueueReader& reader, const presets::Queue& queue,
                       std::vector<GivenUpJob>& jobs) {
  if (queue.preset.declared && has_failed_state(queue)) {
    filter_by_view(reader, queue, "failed_rows", true, jobs);
    return;
  }
  filter_by_view(reader, queue, "failed", true, jobs);
  if (queue.installed_revision >= first_revision_with_reruns)
    filter_by_view(reader, queue, "rerun", false, jobs);
}

// Its failure may be older than a day, if the queue has a failed state that confirms it.
std::vector<GivenUpJob> failures_of(inspect::QueueReader& reader, const presets::Queue& queue,
                                    const std::string& id) {
  if (!can_give_up(reader, queue)) return {};
  const std::string condition = fmt::format("job_id LIKE @job@ AND {}",
                                            has_failed_state(queue) ? "true" : failed_in_last_day);
  return stored_failures(reader, queue, condition, given_up_jobs_max, key_values(queue, id));
}

std::string way_to_retry(const presets::Queue& queue, const GivenUpJob& job) {
  if (queue.settings.table && !has_failed_state(queue)) {
    const presets::TableOptions& options = queue.settings.table->options;
    return fmt::format(
        "make sure that its row in {1}.{2} is still failed, {0}and update it as a requeue does: "
        "{3}",
        options.fail_when.empty() ? "" : "give it another attempt, ", queue.schema,
        queue.preset.table, options.requeue);
  }
  if (queue.preset.retry_fix.empty()) return "use the queue's own tools.";
  const std::string its_queue = job.key.substr(std::min(job.id.size() + 1, job.key.size()));
  return presets::fill_script(
      presets::render(queue, queue.preset.retry_fix),
      {{"id", job.id}, {"queue_name", json_text(nlohmann::json(its_queue))}});
}

}  // namespace

std::vector<GivenUpJob> read_given_up(inspect::QueueReader& reader, const presets::Queue& queue) {
  if (!can_give_up(reader, queue)) return {};
  // Once an operator has retried the listed jobs, the older ones must appear.
  for (std::size_t limit = given_up_jobs_max;; limit *= 4) {
    std::vector<GivenUpJob> jobs = stored_failures(reader, queue, failed_in_last_day, limit);
    const bool are_all = jobs.size() < limit;
    drop_retried_jobs(reader, queue, jobs);
    if (!are_all && jobs.size() < given_up_jobs_max) continue;
    jobs.resize(std::min(jobs.size(), given_up_jobs_max));
    return jobs;
  }
}

FailureState read_failure_state(const std::string& kind, const std::string& id) {
  FailureState state;
  QueueFacts* const facts = queue_facts();
  if (facts == nullptr) return state;
  facts->read_queue(kind, [&](inspect::QueueReader& reader, const presets::Queue& queue) {
    std::vector<GivenUpJob> jobs = failures_of(reader, queue, id);
    if (jobs.empty()) return;
    drop_retried_jobs(reader, queue, jobs);
    state.has_ended = jobs.empty();
    if (!state.has_ended) state.retry_advice = "To retry it, " + way_to_retry(queue, jobs.front());
  });
  return state;
}

std::string retry_advice(const std::string& kind, const std::string& id) {
  return read_failure_state(kind, id).retry_advice;
}

}  // namespace ql3::cli::oncall
