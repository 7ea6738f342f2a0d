#include "cli/supervise/notify/attention.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/queue_db/registration.hpp"
#include "cli/findings/fates.hpp"
#include "cli/findings/setup.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::notify {

namespace {

// Of its kind, or of all kinds if it has none.
bool hides_causes(const findings::Finding& finding) {
  if (finding.check == "other_owner") return !finding.kind.empty();
  return finding.needs_attention() &&
         (finding.status_name() == "unreadable" || finding.check == "unreachable");
}

// During a rolling deploy, each check can find the jobs of another worker that has just stopped.
bool is_being_requeued(const findings::Finding& finding) {
  return finding.check == "recovering" && finding.state == "dead";
}

}  // namespace

Attention::Attention(const std::optional<ConnectionOptions>& control,
                     const ConnectionOptions& queue, std::string name,
                     std::vector<std::string> kinds, const findings::ExaminerOptions& examining)
    : control_(control),
      queue_(queue),
      examiner_(queue_, examining),
      key_(name),
      name_(std::move(name)),
      kinds_(std::move(kinds)) {}

// The retry of one job must not announce the others again, and its second failure is news.
void Attention::add_new_failures(const findings::Finding& finding, Causes& causes) {
  std::vector<oncall::GivenUpJob> jobs = finding.given_up;
  const auto known = std::exchange(given_up_[finding.kind], std::set(jobs.begin(), jobs.end()));
  std::erase_if(jobs, [&](const oncall::GivenUpJob& job) { return known.contains(job); });
  if (jobs.empty()) return;
  const std::string news = findings::given_up_text(jobs);
  causes.try_emplace(
      fmt::format("{}\n{}\n{}\n{}", key_, finding.kind, finding.check, news),
      Cause{name_, finding.kind, finding.check, finding.heading() + ": " + news, true});
}

// Only a newly postponed job is news, and not one that has started or has got an earlier time.
void Attention::add_postponed(const findings::Finding& finding, Causes& causes) {
  Postponed& known = postponed_[finding.kind];
  const auto is_new = [&](const oncall::PostponedJob& job) {
    return job.start_at > known.starts[job.id];
  };
  if (std::ranges::any_of(finding.postponed, is_new)) ++known.announcements;
  known.starts.clear();
  for (const oncall::PostponedJob& job : finding.postponed) known.starts[job.id] = job.start_at;
  causes.try_emplace(
      fmt::format("{}\n{}\n{}\n{}", key_, finding.kind, finding.check, known.announcements),
      Cause{name_, finding.kind, finding.check,
            fmt::format("{}: {}; {}", finding.heading(), finding.text,
                        finding.full_fix(queue_.options().dsn)),
            true});
}

Causes Attention::read() {
  findings::Report report;
  queue_.refresh();
  try {
    report = examiner_.examine(control_ ? &*control_ : nullptr);
  } catch (const StoreError& error) {
    report.findings = {findings::failure(
        "unreachable", fmt::format("the database cannot be read ({})", error.what()))};
  }
  if (!report.database.empty()) name_ = report.database;
  Causes causes;
  std::map<std::string, int> repeats;
  for (const findings::Finding& each : report.findings) {
    const bool is_watched = kinds_.empty() || each.kind.empty() || each.kind == "dispatch" ||
                            std::ranges::count(kinds_, each.kind) > 0;
    if (!is_watched || each.check == "notify_failed") continue;
    if (each.check == "unreadable" && each.is_advisory && !std::exchange(has_warned_, true)) {
      log::warn("notifications omit some checks of ql3 doctor, which {}", each.text);
    }
    if ((!each.needs_attention() && !each.is_event) || is_being_requeued(each)) continue;
    if (!each.given_up.empty()) {
      add_new_failures(each, causes);
      continue;
    }
    if (!each.postponed.empty()) {
      add_postponed(each, causes);
      continue;
    }
    // A second queue without a worker is a new cause, but a second worker with one mistake is not.
    const std::string key = fmt::format("{}\n{}\n{}\n{}", key_, each.kind, each.status_name(),
                                        each.title.empty() && !each.is_event ? "" : each.subject);
    std::string text = fmt::format("{}: {}", each.heading(), each.text);
    if (!each.remedy && !each.fix.empty()) text += ": " + each.fix;
    causes.try_emplace(key, Cause{name_, each.kind, each.status_name(), text, each.is_event});
    ++repeats[key];
  }
  for (const auto& [key, count] : repeats) {
    if (count > 1) causes.at(key).text += fmt::format(" (and {} more like it)", count - 1);
  }
  // What cannot be seen has not ended.
  for (const findings::Finding& each : report.findings) {
    if (!hides_causes(each)) continue;
    for (const auto& [key, cause] : previous_) {
      if (each.kind.empty() || cause.kind == each.kind) causes.emplace(key, cause);
    }
  }
  return causes;
}

// Watchers share a table. A supervisor may write none, so it keeps a session with a telling name.
void Attention::publish(const std::string& fault, std::chrono::seconds life) {
  constexpr const char* statement = R"(
      INSERT INTO {}.ql3_watch_reports
      VALUES ('ql3 notify', '', now(), false, NULL, now() + interval '{} s', 0, to_jsonb({}::text))
          ON CONFLICT (kind, watcher) DO UPDATE
         SET seen_at = now(), expires_at = excluded.expires_at, results = excluded.results
      RETURNING 1)";
  if (fault.empty()) fault_session_.reset();
  if (fault.empty() && !has_fault_row_) return;
  queue_.read([&](inspect::QueueReader& reader) {
    for (const watch::SourceName& source : watch::registered_sources(reader.connection())) {
      if (source.is_damaged) continue;
      watch::query_pinned(
          reader.connection(),
          watch::set_local_role(source.owner) +
              fmt::format(statement, source.schema, life.count(), presets::sql_literal(fault)));
      has_fault_row_ = true;
    }
  });
  if (std::exchange(has_fault_row_, has_fault_row_ && !fault.empty())) return;
  if (!fault_session_) fault_session_.emplace(queue_.options());
  oncall::fetch(*fault_session_, "SELECT pg_catalog.set_config('application_name', $1, false)",
                {std::string(findings::notify_fault_prefix) + fault});
}

void Attention::start(const std::string& fault, std::chrono::seconds fault_life) {
  is_current_ = false;
  if (!finish({})) return;
  if (has_extension_ && !control_) control_.emplace(queue_.options());
  pending_ = std::async(std::launch::async, [=, this] {
    Causes causes = read();
    try {
      publish(fault, fault_life);
    } catch (const StoreError& error) {
      log::write(log::Rank::debug, error.what());  // the next check tries again
    }
    // A role's connections are scarce. The other one stays, because a new session would take
    // several times as long for the same check.
    if (control_) control_->drop();
    return causes;
  });
}

// A dead worker's jobs need attention only for the moment until they are requeued.
bool Attention::finish(std::chrono::steady_clock::time_point deadline) {
  if (!pending_.valid()) return true;
  if (pending_.wait_until(deadline) != std::future_status::ready) return false;
  Causes current = pending_.get();
  std::erase_if(confirmed_, [&](const auto& each) {
    return !current.contains(each.first) && !previous_.contains(each.first);
  });
  for (const auto& [key, cause] : current) {
    if (cause.is_event || previous_.contains(key)) confirmed_[key] = cause;
  }
  previous_ = std::move(current);
  is_current_ = true;
  return true;
}

bool Attention::is_in_doubt() const {
  const auto is_unconfirmed = [&](const auto& each) { return !confirmed_.contains(each.first); };
  return !is_current_ || std::ranges::any_of(previous_, is_unconfirmed);
}

}  // namespace ql3::cli::notify
