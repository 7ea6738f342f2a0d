#include "cli/inspect/waiting.hpp"

#include <algorithm>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ql3::cli::inspect {

namespace {

// A session notes a take only every 2 s; see queues/common/takers.sql.
constexpr const char* noted_take_condition =
    "coalesce(to_timestamp(pg_sequence_last_value(pg_get_serial_sequence("
    "'@home@.@prefix@_takers', 'last_take')::regclass) + 3) > @since@, false)";

constexpr std::chrono::milliseconds second_look_pause{2500};

bool has_waiting_rule(const presets::Queue& queue) {
  if (queue.preset.name == presets::custom_table_preset) {
    return queue.settings.table && !queue.settings.table->options.waiting.empty();
  }
  return !QueueReader::section(queue, "waiting").empty();
}

void count_due_jobs(QueueReader& reader, const presets::Queue& queue, const std::string& query,
                    const watch::ScriptValues& values, Waiting& waiting) {
  for (const nlohmann::json& row : reader.rows(queue, query, values)) {
    const WaitingGroup group{text_of(row, "queue"), number_of(row, "jobs").value_or(0),
                             std::max<std::int64_t>(number_of(row, "wait").value_or(0), 0)};
    waiting.all.jobs += group.jobs;
    waiting.all.oldest_wait = std::max(waiting.all.oldest_wait, group.oldest_wait);
    if (row.at("is_stalled") == true) waiting.stalled.push_back(group);
  }
}

WaitingGroup read_stranded(QueueReader& reader, const presets::Queue& queue,
                           const watch::ScriptValues& values) {
  const std::string stranded = QueueReader::section(queue, "stranded");
  if (stranded.empty() || !reader.has_table(queue, "deaths")) return {};
  const nlohmann::json row =
      reader
          .rows(queue,
                fmt::format("SELECT (array_agg(id ORDER BY since))[1] AS id, count(*) AS jobs,"
                            " {} AS wait FROM ({}) AS s (id, since)",
                            seconds_since("min(since)"), stranded),
                values)
          .at(0);
  return {text_of(row, "id"), number_of(row, "jobs").value_or(0),
          number_of(row, "wait").value_or(0)};
}

}  // namespace

Waiting read_waiting(QueueReader& reader, const presets::Queue& queue,
                     std::optional<std::int64_t> max_wait) {
  const watch::ScriptValues values = {
      {"since", fmt::format("(now() - interval '{} s')", max_wait.value_or(0))}};
  Waiting waiting;
  waiting.limit = max_wait.value_or(0);
  if (max_wait) waiting.stranded = read_stranded(reader, queue, values);
  waiting.is_defined = has_waiting_rule(queue);
  if (!waiting.is_defined) return waiting;

  std::string taken = max_wait ? QueueReader::section(queue, "taken") : "true";
  const bool notes_takes = max_wait && reader.has_table(queue, "takers");
  const bool needs_notes = presets::replace_in_template(
      taken, "@noted_take@", notes_takes ? noted_take_condition : "false");
  const std::string query = fmt::format(
      "SELECT queue, jobs, {} AS wait, CASE WHEN due < @since@ THEN ({}) IS NOT TRUE END"
      " AS is_stalled FROM ({}) AS w (queue, jobs, due) WHERE jobs > 0 ORDER BY due",
      seconds_since("due"), taken, QueueReader::section(queue, "waiting"));
  count_due_jobs(reader, queue, query, values, waiting);

  // A queue that deletes its finished jobs keeps no trace of a take, unless the trigger notes it.
  if (needs_notes && !notes_takes && !waiting.stalled.empty()) {
    std::this_thread::sleep_for(second_look_pause);
    Waiting later;
    count_due_jobs(reader, queue, query, values, later);
    const bool has_moved =
        later.all.jobs < waiting.all.jobs || later.all.oldest_wait <= waiting.all.oldest_wait;
    if (has_moved || later.stalled.empty()) waiting.stalled.clear();
  }
  return waiting;
}

}  // namespace ql3::cli::inspect
