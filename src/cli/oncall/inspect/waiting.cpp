#include "cli/oncall/inspect/waiting.hpp"

#include <algorithm>
#include <thread>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

namespace ql3::cli::inspect {

namespace {

// A session notes a take only every 2 s; see queues/trigger/takers.sql.
constexpr const char* noted_take_time =
    "to_timestamp(pg_sequence_last_value(pg_get_serial_sequence("
    "'@home@.@prefix@_takers', 'last_take')::regclass) + 3)";

constexpr const char* latest_take_query = R"(
SELECT latest.at > @since@ AS is_recent,
       CASE WHEN latest.at > @since@ AND EXISTS (
                   SELECT FROM (SELECT '@table@'::regclass
                                UNION SELECT relid FROM pg_partition_tree('@table@')) AS j (relid)
                    WHERE pg_stat_get_tuples_deleted(relid) > 0)
            THEN ({1}) IS NOT TRUE END AS is_deleted
  FROM (SELECT greatest({0}, (SELECT taken_at FROM @optional_records@ AS a
                               ORDER BY 1 DESC NULLS LAST LIMIT 1))
          FROM (SELECT NULL::timestamptz AS taken_at) AS none OFFSET 0) AS latest (at))";

// Workers do not wait between the jobs of a backlog, and ql3 doctor must answer within a second.
constexpr std::chrono::milliseconds second_look_pause{400};

bool has_waiting_rule(const presets::Queue& queue) {
  if (queue.preset.name == presets::custom_table_preset) {
    return queue.settings.table && !queue.settings.table->options.waiting.empty();
  }
  return !QueueReader::section(queue, "waiting").empty();
}

// By queue, the time from which its oldest job is due.
using DueTimes = std::map<std::string, std::string>;

DueTimes count_due_jobs(QueueReader& reader, const presets::Queue& queue, const std::string& query,
                        const watch::ScriptValues& values, Waiting& waiting) {
  DueTimes times;
  for (const nlohmann::json& row : reader.rows(queue, query, values)) {
    const WaitingGroup group{text_of(row, "queue"), number_of(row, "jobs").value_or(0),
                             std::max<std::int64_t>(number_of(row, "wait").value_or(0), 0)};
    waiting.all.jobs += group.jobs;
    waiting.all.oldest_wait = std::max(waiting.all.oldest_wait, group.oldest_wait);
    if (row.at("is_stalled") == true) waiting.stalled.push_back(group);
    times[group.name] = text_of(row, "due");
  }
  return times;
}

// A queue that deletes its finished jobs keeps no trace of a take, but its backlog changes.
void drop_moving_queues(QueueReader& reader, const presets::Queue& queue, const std::string& query,
                        const watch::ScriptValues& values, const DueTimes& before,
                        Waiting& waiting) {
  std::this_thread::sleep_for(second_look_pause);
  Waiting later;
  const DueTimes after = count_due_jobs(reader, queue, query, values, later);
  std::erase_if(waiting.stalled, [&](const WaitingGroup& group) {
    const auto now = std::ranges::find(later.stalled, group.name, &WaitingGroup::name);
    return now == later.stalled.end() || now->jobs < group.jobs ||
           after.at(group.name) != before.at(group.name);
  });
}

// Whether the name of one of these queues passes the comparison.
std::string is_taken(const std::string& queues, std::string_view comparison) {
  return fmt::format("EXISTS (SELECT FROM ({}) AS taken (name) WHERE taken.name {})", queues,
                     comparison);
}

struct LatestTake {
  bool is_recent = false;
  bool is_deleted = false;  // jobs are deleted, and no other shows a take from that time
};

// ql3's own notes and records know when a job was last taken, but not from which queue.
LatestTake read_latest_take(QueueReader& reader, const presets::Queue& queue,
                            const std::string& queues, const watch::ScriptValues& values) {
  // The margin covers the rounding of the notes, and the clock of a worker.
  const std::string taken = watch::fill_script(is_taken(queues, "IS NOT NULL"),
                                               {{"since", "(latest.at - interval '10 s')"}});
  const nlohmann::json row =
      reader.rows(queue, fmt::format(latest_take_query, noted_take_time, taken), values).at(0);
  return {row.at("is_recent") == true, row.at("is_deleted") == true};
}

std::optional<bool> read_condition(QueueReader& reader, const presets::Queue& queue,
                                   const std::string& condition,
                                   const watch::ScriptValues& values) {
  if (condition.empty()) return std::nullopt;
  const nlohmann::json holds =
      reader.rows(queue, fmt::format("SELECT ({}) AS holds", condition), values).at(0).at("holds");
  return holds.is_null() ? std::nullopt : std::optional(holds == true);
}

// Counts the rows of a query for IDs and times, and names the oldest.
WaitingGroup read_group(QueueReader& reader, const presets::Queue& queue, const std::string& query,
                        const watch::ScriptValues& values = {}) {
  const nlohmann::json row =
      reader
          .rows(queue,
                fmt::format("SELECT (array_agg(id ORDER BY since))[1] AS id, count(*) AS jobs,"
                            " {} AS wait FROM ({}) AS s (id, since)",
                            seconds_since("min(since)"), query),
                values)
          .at(0);
  return {text_of(row, "id"), number_of(row, "jobs").value_or(0),
          number_of(row, "wait").value_or(0)};
}

WaitingGroup read_stranded(QueueReader& reader, const presets::Queue& queue,
                           const watch::ScriptValues& values) {
  const std::string stranded = QueueReader::section(queue, "stranded");
  if (stranded.empty() || !reader.has_table(queue, "deaths")) return {};
  return read_group(reader, queue, stranded, values);
}

WaitingGroup read_blocked(QueueReader& reader, const presets::Queue& queue) {
  const std::string blocked = QueueReader::section(queue, "blocked");
  if (blocked.empty()) return {};
  return read_group(reader, queue,
                    fmt::format("SELECT min(failed_id), due FROM ({}) AS b (failed_id, id, due)"
                                " WHERE due <= now() GROUP BY id, due",
                                blocked));
}

std::int64_t count_undated(QueueReader& reader, const presets::Queue& queue) {
  const std::string undated = QueueReader::section(queue, "undated");
  if (undated.empty()) return 0;
  const std::string query = fmt::format("SELECT ({}) AS jobs", undated);
  return number_of(reader.rows(queue, query).at(0), "jobs").value_or(0);
}

void mark_busy_queues(QueueReader& reader, const presets::Queue& queue, Waiting& waiting) {
  if (queue.installed_revision == 0) return;
  for (const nlohmann::json& row :
       reader.rows(queue, "SELECT @home@.@prefix@_busy_queues() AS name")) {
    for (WaitingGroup& group : waiting.stalled) group.is_busy |= group.name == text_of(row, "name");
  }
}

}  // namespace

Waiting read_waiting(QueueReader& reader, const presets::Queue& queue,
                     std::optional<std::int64_t> max_wait) {
  const watch::ScriptValues values = {
      {"since", fmt::format("(now() - interval '{} s')", max_wait.value_or(0))}};
  Waiting waiting;
  waiting.limit = max_wait.value_or(0);
  if (max_wait) waiting.stranded = read_stranded(reader, queue, values);
  waiting.blocked = read_blocked(reader, queue);
  waiting.is_defined = has_waiting_rule(queue);
  if (!waiting.is_defined) return waiting;
  if (max_wait) waiting.undated = count_undated(reader, queue);

  const bool has_notes = max_wait && reader.has_table(queue, "takers");
  std::string noted = "false";
  if (has_notes) {
    noted = fmt::format("coalesce({} > @since@, false)", noted_take_time);
  } else if (queue.preset.declared && queue.installed_revision == 0) {
    noted = fmt::format("({})", QueueReader::section(queue, "own_take"));
  }
  const auto section = [&](const char* name) {
    return watch::fill_script(QueueReader::section(queue, name), {{"noted_take", noted}});
  };
  const std::string taken = max_wait ? section("taken") : "";
  const std::string taken_here = taken.empty() ? "true" : is_taken(taken, "= w.queue");
  const std::string query = fmt::format(
      "SELECT queue, jobs, due, {} AS wait, CASE WHEN due < @since@ THEN ({}) IS NOT TRUE END"
      " AS is_stalled FROM ({}) AS w (queue, jobs, due) WHERE jobs > 0 ORDER BY due",
      seconds_since("due"), taken_here, QueueReader::section(queue, "waiting"));
  const DueTimes times = count_due_jobs(reader, queue, query, values, waiting);
  if (waiting.stalled.empty()) return waiting;

  mark_busy_queues(reader, queue, waiting);
  LatestTake latest;
  if (has_notes) latest = read_latest_take(reader, queue, taken, values);
  if (!has_notes || latest.is_recent)
    drop_moving_queues(reader, queue, query, values, times, waiting);
  if (latest.is_deleted || read_condition(reader, queue, section("unnamed_take"), values) == true) {
    waiting.doubt = StallDoubt::deleted_jobs;
  }
  const std::optional<bool> is_running =
      read_condition(reader, queue, section("hidden_pause"), values);
  waiting.hides_pauses = is_running.has_value();
  if (is_running == true) waiting.doubt = StallDoubt::hidden_pause;
  return waiting;
}

}  // namespace ql3::cli::inspect
