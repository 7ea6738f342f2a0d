#include "cli/inspect/job_facts.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::inspect {

namespace {

watch::ScriptValues id_values(std::span<const std::string> ids) {
  return {{"ids", presets::sql_literal(array_parameter(ids))}};
}

}  // namespace

std::map<std::string, RunningFacts> read_running_facts(QueueReader& reader,
                                                       const presets::Queue& queue,
                                                       std::span<const std::string> ids) {
  std::map<std::string, RunningFacts> facts;
  const std::string running = QueueReader::section(queue, "running");
  if (running.empty()) return facts;
  const std::string held = QueueReader::section(queue, "live_holder");
  const std::string query = fmt::format(
      "SELECT id, is_earlier, worker, {} AS age, {} AS heartbeat_age, {} AS is_held"
      " FROM ({}) AS job (id, is_earlier, worker, started_at, heartbeat_at)",
      seconds_since("started_at"), seconds_since("heartbeat_at"), held.empty() ? "false" : held,
      running);
  for (const nlohmann::json& row : reader.rows(queue, query, id_values(ids))) {
    facts[text_of(row, "id")] = {row.at("is_earlier") == true, text_of(row, "worker"),
                                 number_of(row, "age"), number_of(row, "heartbeat_age"),
                                 row.at("is_held") == true};
  }
  return facts;
}

std::optional<std::set<std::string>> read_unfinished(QueueReader& reader,
                                                     const presets::Queue& queue,
                                                     std::span<const std::string> ids) {
  const std::string unfinished = QueueReader::section(queue, "unfinished");
  if (unfinished.empty()) return std::nullopt;
  std::set<std::string> found;
  for (const nlohmann::json& row : reader.rows(
           queue, fmt::format("SELECT id FROM ({}) AS job (id)", unfinished), id_values(ids))) {
    found.insert(text_of(row, "id"));
  }
  return found;
}

bool read_failed(QueueReader& reader, const presets::Queue& queue, const std::string& id) {
  const char* const query = "SELECT FROM @home@.@prefix@_deaths WHERE job_id = @job@ AND failed";
  return reader.has_table(queue, "deaths") &&
         !reader.rows(queue, query, {{"job", presets::sql_literal(id)}}).empty();
}

}  // namespace ql3::cli::inspect
