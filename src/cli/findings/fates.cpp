#include "cli/findings/fates.hpp"

#include <algorithm>

#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

namespace ql3::cli::findings {

namespace {

constexpr std::size_t given_up_read_max = 1'000;

// The preset's own table is also there under the extension, whose history has no fate.
constexpr const char* given_up_query = R"(
SELECT job_id FROM @home@.@prefix@_deaths WHERE failed AND died_at > now() - interval '1 day'
 ORDER BY died_at DESC, job_id LIMIT {})";

constexpr const char* week_fates_query = R"(
SELECT count(*) FILTER (WHERE fate = 'requeued'), count(*) FILTER (WHERE fate = 'failed'),
       count(*) FILTER (WHERE fate IS NULL)
  FROM {}.ql3_watch_history, LATERAL (SELECT evidence ->> 'fate') AS stored (fate)
 WHERE kind = '{}' AND requeued_at > now() - interval '7 days')";

}  // namespace

std::vector<std::string> read_given_up(oncall::QueueFacts& facts, const presets::Queue& queue) {
  std::vector<std::string> ids;
  if (oncall::only_fails_jobs(queue)) return ids;
  facts.read([&](inspect::QueueReader& reader) {
    if (!reader.has_table(queue, "deaths")) return;
    for (const nlohmann::json& row :
         reader.rows(queue, fmt::format(given_up_query, given_up_read_max)))
      ids.push_back(oncall::id_in_key(queue, inspect::text_of(row, "job_id")));
  });
  if (ids.empty()) return ids;
  const auto retried = facts.unfinished(queue.settings.kind, ids).value_or(std::set<std::string>());
  std::erase_if(ids, [&](const std::string& id) { return retried.contains(id); });
  return ids;
}

std::vector<Finding> examine_given_up(const std::string& kind,
                                      const std::vector<std::string>& ids) {
  constexpr std::size_t named_max = 3;
  if (ids.empty()) return {};
  const auto named = std::span(ids).first(std::min(ids.size(), named_max));
  const std::string text =
      fmt::format("ql3 gave up job{} {}{}", ids.size() > 1 ? "s" : "", fmt::join(named, ", "),
                  ids.size() > named_max ? " and others" : "");
  // The subject tells --notify that there is a new one.
  Finding finding = warning("given_up", text, {}).of(kind, ids.front());
  finding.id = ids.front();
  finding.count = std::ssize(ids);
  finding.title = fmt::format("{}{} of kind {} failed in the last day",
                              ids.size() == given_up_read_max ? "At least " : "",
                              oncall::counted(finding.count, "job"), kind);
  finding.next = {{}, "explain", {kind, finding.id}};
  finding.is_event = true;
  return {finding};
}

oncall::Fates read_fates(Connection& queue, const watch::SourceName& source) {
  const Result row = watch::query_pinned(
      queue, "SET LOCAL lock_timeout = '2s';" + watch::set_local_role(source.owner) +
                 fmt::format(week_fates_query, source.schema, source.kind));
  return {row.integer(0, 0), row.integer(0, 1), row.integer(0, 2)};
}

std::string fates_text(const std::optional<oncall::Fates>& fates) {
  if (!fates || fates->requeued + fates->failed + fates->unrecorded == 0) return {};
  std::string text = fmt::format("{} requeued, {} failed", fates->requeued, fates->failed);
  if (fates->unrecorded > 0)
    text += fmt::format(", {} whose fate was not recorded", fates->unrecorded);
  return text;
}

}  // namespace ql3::cli::findings
