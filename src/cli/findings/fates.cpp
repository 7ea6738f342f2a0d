#include "cli/findings/fates.hpp"

#include <algorithm>

#include <fmt/ranges.h>

namespace ql3::cli::findings {

namespace {

// Only the newest entries are read, because no index has the time. The last column is the time that
// they cover, if that is less than a week.
constexpr const char* week_fates_query = R"(
SELECT count(*) FILTER (WHERE fate = 'requeued'), count(*) FILTER (WHERE fate = 'failed'),
       count(*) FILTER (WHERE fate = ''),
       CASE WHEN count(*) = 10000 AND min(requeued_at) > now() - interval '7 days'
            THEN floor(date_part('epoch', now() - min(requeued_at)))::bigint END
  FROM (SELECT requeued_at, CASE WHEN kind = '{1}' AND requeued_at > now() - interval '7 days'
                                 THEN coalesce(evidence ->> 'fate', '') END AS fate
          FROM {0}.ql3_watch_history ORDER BY entry DESC LIMIT 10000) AS recent)";

// By the server's clock, from which the time is.
bool is_within(Connection& connection, const std::string& time, std::int64_t seconds) {
  return oncall::fetch(connection, "SELECT " + oncall::age_of("$1::timestamptz"), {time})
             .at(0)
             .number(0) <= seconds;
}

}  // namespace

std::string given_up_text(std::span<const oncall::GivenUpJob> jobs) {
  constexpr std::size_t named_max = 3;
  std::vector<std::string> named;
  for (const oncall::GivenUpJob& job : jobs.first(std::min(jobs.size(), named_max)))
    named.push_back(fmt::format("{} at {}", job.id, job.failed_at));
  return fmt::format("ql3 gave up job{} {}{}", jobs.size() > 1 ? "s" : "", fmt::join(named, ", "),
                     jobs.size() > named_max ? " and others" : "");
}

std::vector<Finding> examine_given_up(inspect::QueueReader& reader, const presets::Queue& queue,
                                      oncall::Seconds fails_for) {
  const std::string& kind = queue.settings.kind;
  std::vector<oncall::GivenUpJob> jobs = oncall::read_given_up(reader, queue);
  if (jobs.empty()) return {};
  Finding finding = warning("given_up", given_up_text(jobs), {}).of(kind, jobs.front().id);
  finding.id = jobs.front().id;
  finding.count = std::ssize(jobs);
  finding.title = fmt::format("{}{} of kind {} failed in the last day",
                              jobs.size() == oncall::given_up_jobs_max ? "At least " : "",
                              oncall::counted(finding.count, "job"), kind);
  finding.next = {{}, "explain", {kind, finding.id}};
  finding.is_event = true;
  if (fails_for && is_within(reader.connection(), jobs.front().failed_at, *fails_for))
    finding.severity = Severity::fail;
  finding.given_up = std::move(jobs);
  return {finding};
}

std::vector<Finding> examine_postponed(const std::string& kind,
                                       std::vector<oncall::PostponedJob> jobs) {
  if (jobs.empty()) return {};
  const oncall::PostponedJob& first = jobs.front();
  std::string text = fmt::format("{}, the {} of job {} is due at {} (in {})", first.cause_text(),
                                 first.attempt_text(), first.id, first.start_text(),
                                 oncall::duration_text(first.seconds_left));
  if (jobs.size() > 1) text += ", and all are due by " + jobs.back().start_text();
  if (std::ranges::any_of(jobs, &oncall::PostponedJob::has_many_shutdowns)) {
    text += fmt::format("; {}{}",
                        first.has_many_shutdowns ? "" : "some were shut down many times, and ",
                        oncall::many_shutdowns_cause);
  }
  Finding finding = warning("postponed", text, "once the cause is fixed").of(kind, first.id);
  finding.id = first.id;
  finding.count = std::ssize(jobs);
  finding.title = fmt::format(
      "{}{} of kind {} {} postponed", jobs.size() == oncall::postponed_jobs_max ? "At least " : "",
      oncall::counted(finding.count, "job"), kind, jobs.size() == 1 ? "is" : "are");
  finding.remedy = oncall::start_suggestion(kind);
  finding.is_event = true;
  finding.postponed = std::move(jobs);
  return {finding};
}

oncall::Fates read_fates(Connection& queue, const watch::SourceName& source) {
  const Result row = watch::query_pinned(
      queue, "SET LOCAL lock_timeout = '2s';" + watch::set_local_role(source.owner) +
                 fmt::format(week_fates_query, source.schema, source.kind));
  return {row.integer(0, 0), row.integer(0, 1), row.integer(0, 2), oncall::Row(row, 0).age(3)};
}

std::string fates_text(const std::optional<oncall::Fates>& fates) {
  if (!fates || (fates->requeued + fates->failed + fates->unrecorded == 0 && !fates->period))
    return {};
  std::string text = fmt::format("the last {}, {} requeued, {} failed",
                                 fates->period ? oncall::duration_text(*fates->period) : "7 days",
                                 fates->requeued, fates->failed);
  if (fates->unrecorded > 0)
    text += fmt::format(", {} whose fate was not recorded", fates->unrecorded);
  if (fates->period) text += " (older history was not read)";
  return text;
}

}  // namespace ql3::cli::findings
