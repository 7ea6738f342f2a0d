#include "cli/oncall/job_details.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/inspect/reader.hpp"
#include "cli/base/job_type.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"
#include "core/job_columns.hpp"
#include "core/limits.hpp"

namespace ql3::cli::oncall {

namespace {

bool can_read_details(Connection& connection) {
  const char* const statement =
      "SELECT pg_catalog.has_function_privilege("
      "'ql3.ql3_job_details(pg_catalog.text,pg_catalog.text[],pg_catalog.timestamptz[])', "
      "'EXECUTE')";
  return fetch(connection, statement).at(0).flag(0);
}

void add_batch_details(Connection& connection, std::span<Job> jobs) {
  std::vector<std::string> ids;
  std::vector<std::string> times;
  for (const Job& job : jobs) {
    ids.push_back(job.id);
    times.push_back(job.lost_at);
  }
  for (const Row& row :
       fetch(connection,
             "SELECT id, details FROM ql3.ql3_job_details($1::text, $2::text[], $3::timestamptz[])",
             {jobs.front().kind, array_parameter(ids), array_parameter(times)})) {
    const auto job = std::ranges::find(jobs, row[0], &Job::id);
    if (job != jobs.end()) set_details(*job, row[1]);
  }
}

const char* white_space_name(char c) {
  if (c == '\r') return "a carriage return";
  if (c == '\n') return "a line break";
  if (c == '\t') return "a tab";
  return c == ' ' ? "a space" : "an invisible character";
}

}  // namespace

void set_details(Job& job, const std::string& columns) {
  const auto row = nlohmann::json::parse(columns, nullptr, false);
  job.type = job_type_of(columns);
  job.advice = inspect::text_of(row, advice_column);
  job.wrapper_host = inspect::text_of(row, wrapper_host_column);
}

void add_details(Connection& connection, std::span<Job> jobs) {
  if (jobs.empty() || !can_read_details(connection)) return;
  try {
    while (!jobs.empty()) {
      const std::size_t count = std::min<std::size_t>(jobs.size(), page_size_max);
      add_batch_details(connection, jobs.first(count));
      jobs = jobs.subspan(count);
    }
  } catch (const StoreError& error) {
    // Recovery does not read these columns, so an error in one must not hide the jobs.
    if (error.code() != StoreCode::not_possible) throw;
  }
}

std::string name_of(const Job& job) {
  return job.type.empty() ? job.id : fmt::format("{} ({})", job.id, job.type);
}

std::string age_text(const Job& job) {
  if (!job.age) return "unknown";
  return (job.may_be_older ? "at least " : "") + duration_text(*job.age);
}

std::string own_record_text(const Job& job) {
  std::vector<std::string> parts;
  if (!job.own_worker.empty()) parts.push_back("worker " + job.own_worker);
  if (job.heartbeat_age) parts.push_back("last heartbeat " + ago(job.heartbeat_age));
  return fmt::to_string(fmt::join(parts, ", "));
}

std::string name_and_age(const Job& job) {
  return fmt::format("{} ({}{}{})", job.id, job.type, job.type.empty() ? "" : ", ", age_text(job));
}

std::string id_hint(const std::string& id) {
  const std::string bare(input::trimmed(id));
  if (bare.empty()) return {};
  if (bare != id) {
    const bool leads = !id.starts_with(bare);
    return fmt::format(R"(The id {} with {}; did you mean "{}"?)", leads ? "begins" : "ends",
                       white_space_name(leads ? id.front() : id.back()), bare);
  }
  const std::size_t stray = id.find_first_of(", \t\r\n");
  if (stray == std::string::npos) return {};
  return fmt::format("The id contains {}; give each id as a separate argument.",
                     id[stray] == ',' ? "a comma" : white_space_name(id[stray]));
}

}  // namespace ql3::cli::oncall
