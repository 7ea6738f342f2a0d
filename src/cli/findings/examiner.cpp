#include "cli/findings/examiner.hpp"

#include <algorithm>
#include <stdexcept>
#include <tuple>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/compat/messages.hpp"
#include "cli/control/other_tools.hpp"
#include "cli/control/privileges.hpp"
#include "cli/control/routing.hpp"
#include "cli/findings/deploys.hpp"
#include "cli/findings/dispatches.hpp"
#include "cli/findings/jobs.hpp"
#include "cli/findings/late_workers.hpp"
#include "cli/findings/waiting.hpp"

namespace ql3::cli::findings {

namespace {

// However often a screen is refreshed, counting keeps a backend busy for a tenth of the time.
constexpr int waiting_count_pause_factor = 9;
constexpr Clock::Length cheap_waiting_count = std::chrono::milliseconds(100);
// Earlier presets do not note which sessions take jobs.
constexpr int first_revision_with_takers = 4;
// A watcher reports every 5 s.
constexpr std::int64_t watcher_silence_max = 13;
// One or two changes may be an operator's.
constexpr std::int64_t unmatched_changes_min = 3;

// The statistics restart after a crash, and so does the unlogged table. While every row matches
// --waiting, the changes have only rescheduled jobs.
constexpr const char* unmatched_changes_query = R"(
SELECT (SELECT sum(pg_stat_get_tuples_updated(relid) + pg_stat_get_tuples_deleted(relid))
          FROM (SELECT '@table@'::regclass
                UNION SELECT relid FROM pg_partition_tree('@table@')) AS j (relid))
       - coalesce(max(changes), 0) AS changes
  FROM @home@.@prefix@_takers WHERE id = 'attach'
HAVING coalesce(pg_sequence_last_value(
         pg_get_serial_sequence('@home@.@prefix@_takers', 'last_take')::regclass), -2) + 1
       < coalesce(date_part('epoch', max(noted_at)), 0)
   AND NOT EXISTS (SELECT FROM @home@.@records@) AND NOT EXISTS (SELECT FROM @home@.@prefix@_deaths)
   AND NOT EXISTS (SELECT FROM @home@.@prefix@_takers WHERE id LIKE 'inserter %')
   AND (pg_stat_get_tuples_deleted('@table@'::regclass) > 0
        OR EXISTS (SELECT FROM @table@ WHERE (@waiting@) IS NOT TRUE)))";

}  // namespace

class Examination {
 public:
  Examination(Examiner& examiner, Connection* control)
      : examiner_(examiner),
        options_(examiner.options_),
        control_(control),
        jobs_(control, examiner.queue_) {}

  Report run() {
    if (control_ != nullptr) {
      report_.overview = oncall::read_overview(*control_, options_.oldest_jobs);
    }
    for (auto& [kind, counts] : report_.overview.kinds) {
      examiner_.queue_.add_to(counts.oldest);
      counts_[kind] = &counts;
    }
    try {
      examiner_.queue_.read([this](inspect::QueueReader& reader) { examine_database(reader); });
    } catch (const StoreError& error) {
      if (control_ == nullptr) throw;
      // The on-call screens must work while the queue's database is down.
      const auto is_reported = [](const auto& each) { return each.second->unreadable.has_value(); };
      add(failure("unreadable", fmt::format("cannot see the workers ({})", error.what())))
          .is_advisory =
          error.code() == StoreCode::denied || std::ranges::any_of(counts_, is_reported);
    }
    for (const auto& [kind, counts] : counts_) examine_kind(kind, *counts);
    if (control_ != nullptr) examine_dispatches(read_dispatch_facts(*control_), report_);
    std::ranges::stable_sort(report_.findings, {}, [](const Finding& each) {
      const bool is_listed = !each.id.empty();
      return std::tuple(is_listed, is_listed && each.kind == "dispatch", -each.count);
    });
    return std::move(report_);
  }

 private:
  Finding& add(Finding finding) { return report_.findings.emplace_back(std::move(finding)); }

  void add_all(std::vector<Finding> findings) {
    for (Finding& finding : findings) add(std::move(finding));
  }

  void add_advisory(Finding finding) {
    finding.is_advisory = true;
    add(std::move(finding));
  }

  // An outage ends the examination. Any other error hides only one part of it.
  template <typename Read>
  bool attempt(const presets::Queue* queue, const char* what, Read read) {
    try {
      read();
      return true;
    } catch (const StoreError& error) {
      if (error.sqlstate().empty() && error.retryable()) throw;
      const std::string& message = error.server().message;
      const bool is_denied = error.code() == StoreCode::denied;
      const std::string fix =
          queue == nullptr
              ? "connect as the owner of the queue's tables, and grant it the observer profile"
              : fmt::format(R"(connect as role "{}", which owns the queue's tables)", queue->owner);
      // An observer need not be able to read the queue's tables, nor a standby the unlogged ones.
      add(failure("unreadable",
                  fmt::format("cannot see {} ({})", what, message.empty() ? error.what() : message),
                  is_denied && !compat::advises_a_login(message) ? fix : "")
              .of(queue == nullptr ? "" : queue->settings.kind))
          .is_advisory = is_denied || is_read_only_;
      return false;
    }
  }

  void examine_database(inspect::QueueReader& reader) {
    Connection& connection = reader.connection();
    const oncall::Row server =
        oncall::fetch(connection,
                      "SELECT pg_catalog.current_database(), "
                      " pg_catalog.current_setting('transaction_read_only') = 'on'")
            .at(0);
    report_.database = server[0];
    is_read_only_ = server.flag(1);
    sessions_ = read_sessions(connection);
    report_.sees_watchers = attempt(nullptr, "the watchers", [&] {
      supervision_ = read_supervision(connection, hidden_registries_);
    });
    if (report_.sees_watchers && !hidden_registries_.empty()) {
      add_advisory(failure("other_owner", fmt::format("cannot see the queues of another role ({})",
                                                      hidden_registries_.front())));
    }
    for (const presets::Queue& queue : reader.queues()) {
      if (is_covered(queue.settings.kind) || awaits_first_watcher(queue))
        examine_queue(reader, queue);
    }
    for (const auto& [kind, supervision] : supervision_) {
      if (is_covered(kind) && std::ranges::count(report_.kinds, kind) == 0)
        examine_view(reader, kind);
    }
    if (report_.kinds.empty() && report_.sees_watchers) {
      add_advisory(failure("no_queue", "no queue was found in this database",
                           "run ql3 watch, which suggests the options for a table of your own"));
    }
    add_all(examine_workers(fleets_, sessions_));
    examine_notifier();
    if (options_.covers_setup) examine_dumps(connection);
  }

  // ql3 ready reports a role that lacks only the extension's backup profile.
  void examine_dumps(Connection& connection) {
    for (const watch::LostDump& lost : watch::find_lost_dumps(connection)) {
      if (lost.grants.find("GRANT ") == std::string::npos) continue;
      add_advisory(warning(
          "dump_denied",
          fmt::format(R"(pg_dump fails for role "{}", which cannot read ql3's tables)", lost.role),
          "to allow that, run: " + lost.grants));
    }
  }

  bool is_covered(const std::string& kind) const {
    return options_.covers_setup || counts_.contains(kind);
  }

  // A migration has installed the preset since the watcher started, so no control database has it.
  bool awaits_first_watcher(const presets::Queue& queue) const {
    return watch::is_routed() && queue.installed_revision > 0 && report_.sees_watchers &&
           !supervision_.contains(queue.settings.kind);
  }

  void examine_notifier() {
    std::string fault;
    for (const auto& entry : supervision_) fault = std::max(fault, entry.second.notify_fault);
    for (const Session& session : sessions_) {
      if (!session.other_database.empty() || !session.name.starts_with(notify_fault_prefix))
        continue;
      fault = session.name.substr(notify_fault_prefix.size());
    }
    if (fault.empty()) return;
    add(failure("notify_failed",
                fmt::format("the watcher cannot deliver its notifications ({})", fault),
                "correct its QL3_NOTIFY, and try that with ql3 doctor --test-notify"));
  }

  // Reads the kind's jobs from what its watchers share, unless the control database has them.
  void read_jobs(Connection& queue, const std::string& kind) {
    const Supervision& supervision = supervision_[kind];
    report_.watcher_seen = std::max(report_.watcher_seen, supervision.seen);
    const bool is_known = counts_.contains(kind);
    if (is_known && (counts_[kind]->supervised || !supervision.watched || watch::is_routed() ||
                     !options_.covers_setup)) {
      return;
    }
    const bool may_be_hidden = !supervision.seen && !hidden_registries_.empty();
    if (!report_.sees_watchers || may_be_hidden) return;
    oncall::KindCounts& counts = *(counts_[kind] = &watched_counts_[kind]);
    try {
      if (supervision.watched && supervision.watched->is_damaged) {
        counts.unreadable = "one of the tables ql3_watch_* is missing; run ql3 watch --yes";
      } else if (supervision.watched) {
        watch::require_safe_login(queue, *supervision.watched);
        counts = jobs_.read_watched(*supervision.watched);
      }
    } catch (const StoreError& error) {
      if (error.sqlstate().empty() && error.retryable()) throw;
      counts.unreadable = watch::failure_reason(error);
    } catch (const std::invalid_argument& error) {
      counts.unreadable = error.what();
    }
    // A watcher that cannot read its queue reports that it has stopped.
    counts.supervised =
        counts.unreadable || (supervision.seen && *supervision.seen <= watcher_silence_max);
  }

  void examine_kind(const std::string& kind, const oncall::KindCounts& counts) {
    const auto report = [&](const char* check, const char* title,
                            const std::string& text) -> Finding& {
      Finding& finding = add(failure(check, text).of(kind));
      finding.title = title + kind;
      return finding;
    };
    for (Finding& each : report_.findings) {
      if (each.kind != kind || each.check != "protected") continue;
      if (!counts.supervised || counts.paused) each.text += "; but recovery is not running now";
    }
    if (!counts.supervised) {
      const bool is_watched = control_ == nullptr || watch::is_routed();
      Finding& finding = report(
          "no_watcher", is_watched ? "No watcher is running for " : "No supervisor is running for ",
          "jobs of dead workers are not requeued");
      finding.state = "unsupervised";
      if (const std::string& fault = supervision_[kind].watcher_fault; !fault.empty()) {
        finding.text += "; the last watcher reported: " + fault;
      }
      finding.fix =
          fmt::format("start ql3 {}, and keep it running", is_watched ? "watch" : "supervise");
      if (is_watched && report_.watcher_seen && !supervision_[kind].watched) {
        finding.fix = "restart ql3 watch with --yes; it looks for new queues only when it starts";
      }
    }
    if (counts.paused) {
      report("paused", "Recovery is paused for ", *counts.paused).next = {
          {}, "resume", {kind}, {"--reason", "the pause is over"}};
    }
    if (counts.awaits_probe) {
      report("unreadable", "Cannot see the probe's results for ",
             "no watcher has published a result of its custom probe yet");
    }
    if (counts.hides_ages && options_.max_age) {
      report("unreadable", "Cannot see the ages of the jobs of ",
             "its watcher is of version 1.1.0");
    }
    if (counts.unreadable) {
      if (damaged_.contains(kind)) return;
      Finding& finding = report("unreadable", "Cannot read the source of ", *counts.unreadable);
      if (control_ != nullptr) finding.next = {{}, "ready", {}};
      return;
    }
    if (counts.capped && !report_.overview.kinds.contains(kind)) {
      add(warning("jobs_capped", "only the oldest running jobs were checked",
                  "run ql3 status, which checks more")
              .of(kind));
    }
    const auto fleet = std::ranges::find(fleets_, kind, &SupervisedFleet::kind);
    add_all(examine_jobs(
        {kind, counts, fleet == fleets_.end() ? nullptr : &*fleet, sessions_, options_.max_age},
        jobs_));
  }

  // Returns whether the preset's objects can be read.
  bool examine_preset(inspect::QueueReader& reader, const presets::Queue& queue) {
    const std::string& kind = queue.settings.kind;
    if (queue.installed_revision < queue.preset.revision) {
      const bool is_blind = queue.installed_revision < first_revision_with_takers;
      const std::string text = fmt::format(
          "the preset is outdated (revision {} of {}){}", queue.installed_revision,
          queue.preset.revision, is_blind ? ", so the workers of short jobs are not seen" : "");
      const std::string fix = "run ql3 watch --yes, or " + presets::repair_command(queue);
      add_advisory((is_blind ? failure : warning)("preset_outdated", text, fix).of(kind));
      return true;
    }
    const presets::Damage damage = reader.damage(queue);
    if (damage.text.empty()) return true;
    const bool is_harmless = damage.is_harmless;
    const std::string fix = "run " + presets::repair_command(queue);
    Finding& finding =
        add((is_harmless ? warning : failure)("preset_damaged", damage.text, fix).of(kind));
    if (is_harmless) return true;
    finding.state = "unreadable";
    finding.title = "Cannot read the source of " + kind;
    damaged_.insert(kind);
    return false;
  }

  void examine_running_option(inspect::QueueReader& reader, const presets::Queue& queue) {
    if (!queue.settings.table || !reader.has_table(queue, "takers")) return;
    const auto& library = queue.preset.declared;
    if (library && library->running == queue.settings.table->options.running) return;
    for (const nlohmann::json& row : reader.rows(queue, unmatched_changes_query)) {
      const std::int64_t changes = inspect::number_of(row, "changes").value_or(0);
      if (changes < unmatched_changes_min) continue;
      add_advisory(
          failure(
              "running_never_matched",
              fmt::format("the table has had {} changes, but no row has matched --running \"{}\"",
                          changes, queue.settings.table->options.running),
              fmt::format("correct it with {} --running CONDITION", presets::repair_command(queue)))
              .of(queue.settings.kind));
    }
  }

  void count_waiting(inspect::QueueReader& reader, const presets::Queue& queue) {
    const std::string& kind = queue.settings.kind;
    auto& [waiting, expires] = examiner_.counted_[kind];
    if (const Clock::Time began = BootClock::now(); began >= expires) {
      waiting = inspect::read_waiting(reader, queue, options_.max_wait);
      const Clock::Length took = BootClock::now() - began;
      if (took > cheap_waiting_count) expires = began + (waiting_count_pause_factor + 1) * took;
    }
    if (waiting.is_defined && counts_.contains(kind)) counts_[kind]->waiting = waiting.all;
    add_all(examine_waiting(queue, waiting));
    add_all(examine_restarts(reader, queue, waiting));
  }

  void examine_queue(inspect::QueueReader& reader, const presets::Queue& queue) {
    const std::string& kind = queue.settings.kind;
    // A custom source may have the name of a library's queue.
    if (queue.installed_revision == 0 && counts_.contains(kind)) return;
    report_.kinds.push_back(kind);
    if (queue.installed_revision == 0) {
      add_advisory(
          failure("not_set_up", "ql3 is not set up for this queue", "run ql3 watch").of(kind));
    } else {
      bool is_readable = false;
      attempt(&queue, "the preset", [&] { is_readable = examine_preset(reader, queue); });
      if (!is_readable) return;
      read_jobs(reader.connection(), kind);
      if (counts_.contains(kind) && counts_[kind]->unreadable) return;
      const bool sees_workers = attempt(&queue, "the workers", [&] {
        fleets_.push_back({kind, read_fleet(reader, queue), supervision_[kind], {}});
        if (counts_.contains(kind)) fleets_.back().running = counts_[kind]->groups;
        examine_running_option(reader, queue);
        add_all(examine_late_workers(fleets_.back(), read_lost_jobs(reader, queue), sessions_));
        add_all(examine_deploys(reader, queue));
        add_all(examine_timeouts(queue, read_timed_jobs(reader, queue), fleets_.back().fleet,
                                 sessions_));
      });
      if (!sees_workers) return;
    }
    attempt(&queue, "the waiting jobs", [&] { count_waiting(reader, queue); });
  }

  // A custom source has no trigger of ql3's, so only the supervisor's results tell of its workers.
  void examine_view(inspect::QueueReader& reader, const std::string& kind) {
    report_.kinds.push_back(kind);
    read_jobs(reader.connection(), kind);
    // This may also be a preset whose schema was dropped.
    if (counts_.contains(kind) && counts_[kind]->unreadable) return;
    add(warning("custom_source",
                "this is a custom source, so its waiting jobs and idle workers are not checked",
                "to check them, attach its table with --table")
            .of(kind))
        .is_advisory = !options_.max_wait;
    std::set<std::string> names;
    for (const WorkerVerdict& verdict : supervision_[kind].verdicts) {
      if (!verdict.is_verified || !names.insert(verdict.worker.name).second) continue;
      add({Severity::ok, "protected_by_probe", kind, verdict.worker.name, "protected by a probe"});
    }
  }

  Examiner& examiner_;
  const ExaminerOptions& options_;
  Connection* const control_;
  JobSource jobs_;
  bool is_read_only_ = false;
  std::vector<Session> sessions_;
  std::vector<std::string> hidden_registries_;
  std::map<std::string, Supervision> supervision_;
  std::map<std::string, oncall::KindCounts> watched_counts_;
  std::map<std::string, oncall::KindCounts*> counts_;  // those, or the overview's
  std::set<std::string> damaged_;
  std::vector<SupervisedFleet> fleets_;
  Report report_;
};

Report Examiner::examine(Connection* control) { return Examination(*this, control).run(); }

}  // namespace ql3::cli::findings
