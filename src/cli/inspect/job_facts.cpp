#include "cli/inspect/job_facts.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::inspect {

namespace {

watch::ScriptValues id_values(std::span<const std::string> ids) {
  return {{"ids", presets::sql_literal(array_parameter(ids))}};
}

// A pattern for the job's key in the deaths and fences. pg-boss's key is the ID and the queue.
watch::ScriptValues key_values(const presets::Queue& queue, const std::string& id) {
  std::string pattern;
  for (const char each : id) {
    if (each == '%' || each == '_' || each == '\\') pattern += '\\';
    pattern += each;
  }
  return {{"job", presets::sql_literal(queue.preset.name == "pg-boss" ? pattern + "/%" : pattern)}};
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
  const char* const query = "SELECT FROM @home@.@prefix@_deaths WHERE job_id LIKE @job@ AND failed";
  return reader.has_table(queue, "deaths") &&
         !reader.rows(queue, query, key_values(queue, id)).empty();
}

std::vector<std::string> read_fenced_workers(QueueReader& reader, const presets::Queue& queue,
                                             const std::string& id) {
  const char* const query = R"(
      SELECT format('%s on %s', left(i.id, 20), i.host) AS worker
        FROM @home@.@prefix@_fences AS f
        JOIN @home@.@prefix@_incarnations AS i ON i.id = f.incarnation
       WHERE f.job_key LIKE @job@
         AND i.released_at IS NULL
         AND (f.cause = 'presumption' OR f.fenced_at > now() - interval '7 days'))";
  std::vector<std::string> workers;
  if (!reader.has_table(queue, "fences")) return workers;
  for (const nlohmann::json& row : reader.rows(queue, query, key_values(queue, id))) {
    workers.push_back(text_of(row, "worker"));
  }
  return workers;
}

}  // namespace ql3::cli::inspect
