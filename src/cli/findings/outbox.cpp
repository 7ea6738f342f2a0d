#include "cli/findings/outbox.hpp"

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/oncall/query.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* late_events_query = R"(
SELECT count(*) AS events, (array_agg(job_id ORDER BY number))[1] AS job,
       (array_agg(error ORDER BY number) FILTER (WHERE error IS NOT NULL))[1] AS error
  FROM @home@.@prefix@_outbox WHERE recovered_at < now() - interval '5 min')";

}  // namespace

std::vector<Finding> examine_outbox(inspect::QueueReader& reader, const presets::Queue& queue) {
  if (!queue.settings.has_outbox) return {};
  const nlohmann::json row = reader.rows(queue, late_events_query).at(0);
  const std::int64_t count = inspect::number_of(row, "events").value_or(0);
  if (count == 0) return {};
  const std::string& kind = queue.settings.kind;
  const std::string job = inspect::text_of(row, "job");
  const std::string error = inspect::text_of(row, "error");
  const std::string text =
      fmt::format("{} for --on-recovery waited for more than 5 minutes, the oldest about job {}",
                  oncall::counted(count, "event"), job);
  Finding finding =
      error.empty()
          ? failure(
                "undelivered_events", text + "; no delivery has ended",
                "start ql3 watch --report-only with --on-recovery; or discard the events with: " +
                    setup_command(kind, "--no-outbox"))
          : failure("undelivered_events", fmt::format("{}; the receiver failed: {}", text, error),
                    "correct the receiver, and the watcher will try again");
  finding.id = job;
  finding.count = count;
  return {finding.of(kind)};
}

}  // namespace ql3::cli::findings
