#include "cli/doctor/doctor.hpp"

#include <algorithm>
#include <map>
#include <tuple>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/doctor/workers.hpp"
#include "cli/oncall/waiting_text.hpp"
#include "cli/presets/damage.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::doctor {

namespace {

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
   AND (pg_stat_get_tuples_deleted('@table@'::regclass) > 0
        OR EXISTS (SELECT FROM @table@ WHERE (@waiting@) IS NOT TRUE)))";

class Examination {
 public:
  Examination(inspect::QueueReader& reader, std::int64_t max_wait)
      : reader_(reader), max_wait_(max_wait) {}

  Diagnosis run() {
    Connection& connection = reader_.connection();
    result_.database = oncall::fetch(connection, "SELECT pg_catalog.current_database()").at(0)[0];
    const std::vector<Session> sessions = read_sessions(connection);
    sees_watchers_ = attempt(nullptr, "the watchers", [&] {
      supervision_ = read_supervision(connection, hidden_registries_);
    });
    if (sees_watchers_ && !hidden_registries_.empty()) {
      add({Severity::fail,
           "other_owner",
           {},
           {},
           fmt::format("cannot see the queues of another role ({})", hidden_registries_.front())});
    }
    for (const presets::Queue& queue : reader_.queues()) examine_queue(queue);
    for (const auto& [kind, supervision] : supervision_) {
      if (std::ranges::count(result_.kinds, kind) == 0) examine_view(kind, supervision);
    }
    if (result_.kinds.empty() && sees_watchers_) {
      add({Severity::fail,
           "no_queue",
           {},
           {},
           "no queue was found in this database",
           "run ql3 watch, which suggests the options for a table of your own"});
    }
    for (Finding& finding : examine_workers(fleets_, sessions)) add(std::move(finding));
    std::ranges::stable_sort(result_.findings, {}, [](const Finding& each) {
      return std::tuple(each.severity, each.subject.empty(), each.subject);
    });
    return std::move(result_);
  }

 private:
  void add(Finding finding) { result_.findings.push_back(std::move(finding)); }

  // An outage ends the examination. Any other error hides only one part of it.
  template <typename Read>
  bool attempt(const presets::Queue* queue, const char* what, Read read) {
    try {
      read();
      return true;
    } catch (const StoreError& error) {
      if (error.sqlstate().empty() && error.retryable()) throw;
      const std::string& message = error.server().message;
      const bool needs_fix =
          error.code() == StoreCode::denied && message.find("connect as") == std::string::npos;
      const std::string fix =
          queue == nullptr
              ? "connect as the owner of the queue's tables, and grant it the observer profile"
              : fmt::format(R"(connect as role "{}", which owns the queue's tables)", queue->owner);
      add({Severity::fail,
           "unreadable",
           queue == nullptr ? "" : queue->settings.kind,
           {},
           fmt::format("cannot see {} ({})", what, message.empty() ? error.what() : message),
           needs_fix ? fix : ""});
      return false;
    }
  }

  void examine_watcher(const std::string& kind, const Supervision& supervision) {
    if (!supervision.unreadable.empty()) {
      add({Severity::fail,
           "unreadable",
           kind,
           {},
           fmt::format("the queue cannot be read ({})", supervision.unreadable),
           "run ql3 watch --yes"});
    } else if (!supervision.seen || *supervision.seen > watcher_silence_max) {
      add({Severity::fail,
           "no_watcher",
           kind,
           {},
           "no watcher is running, so no job is requeued",
           "run ql3 watch, and keep it running"});
    }
    if (supervision.is_paused) {
      add({Severity::fail,
           "paused",
           kind,
           {},
           "recovery is paused",
           fmt::format("run ql3 resume {} --reason TEXT", kind)});
    }
    result_.watcher_seen = std::max(result_.watcher_seen, supervision.seen);
  }

  // Returns whether the preset's objects can be read.
  bool examine_preset(const presets::Queue& queue) {
    const std::string& kind = queue.settings.kind;
    if (queue.installed_revision < queue.preset.revision) {
      add({Severity::fail,
           "preset_outdated",
           kind,
           {},
           fmt::format("the preset is outdated (revision {} of {}), so the workers of short jobs "
                       "are not seen",
                       queue.installed_revision, queue.preset.revision),
           "run ql3 watch --yes, or " + presets::repair_command(queue)});
      return true;
    }
    const std::string damage = presets::find_damage(reader_.connection(), queue);
    if (damage.empty()) return true;
    const bool is_harmless =
        damage.ends_with("recovery continues") || damage.ends_with("recovery is slow");
    add({is_harmless ? Severity::warn : Severity::fail,
         "preset_damaged",
         kind,
         {},
         damage,
         "run " + presets::repair_command(queue)});
    return is_harmless;
  }

  void examine_running_option(const presets::Queue& queue) {
    if (!queue.settings.table || !reader_.has_table(queue, "takers")) return;
    const auto& library = queue.preset.declared;
    if (library && library->running == queue.settings.table->options.running) return;
    for (const nlohmann::json& row : reader_.rows(queue, unmatched_changes_query)) {
      const std::int64_t changes = inspect::number_of(row, "changes").value_or(0);
      if (changes < unmatched_changes_min) continue;
      add({Severity::fail,
           "running_never_matched",
           queue.settings.kind,
           {},
           fmt::format("the table has had {} changes, but no row has matched --running \"{}\"",
                       changes, queue.settings.table->options.running),
           fmt::format("correct it with {} --running CONDITION", presets::repair_command(queue))});
    }
  }

  void examine_waiting(const presets::Queue& queue) {
    const std::string& kind = queue.settings.kind;
    const inspect::Waiting waiting = inspect::read_waiting(reader_, queue, max_wait_);
    for (const oncall::WaitingFault& fault : oncall::faults_of(queue, waiting)) {
      const bool names_queue = fault.state == std::string_view("waiting");
      Finding finding{Severity::fail, fault.state, kind, names_queue ? fault.group.name : "",
                      fault.reason,   fault.fix};
      if (fault.doubt != inspect::StallDoubt::none) {
        finding.severity = Severity::warn;
        finding.check = fault.doubt == inspect::StallDoubt::hidden_pause ? "waiting_or_paused"
                                                                         : "waiting_unconfirmed";
      }
      add(std::move(finding));
    }
    if (!waiting.is_defined) {
      add({Severity::warn,
           "waiting_unchecked",
           kind,
           {},
           "waiting jobs are not checked",
           "run " + presets::repair_command(queue) + " --waiting CONDITION --due COLUMN"});
    } else if (waiting.stalled.empty()) {
      add({Severity::ok, "waiting", kind, {}, oncall::waiting_text(waiting.all)});
    }
  }

  void examine_queue(const presets::Queue& queue) {
    const std::string& kind = queue.settings.kind;
    result_.kinds.push_back(kind);
    if (queue.installed_revision == 0) {
      add({Severity::fail,
           "not_set_up",
           kind,
           {},
           "ql3 is not set up for this queue",
           "run ql3 watch"});
    } else {
      bool is_readable = false;
      attempt(&queue, "the preset", [&] { is_readable = examine_preset(queue); });
      if (!is_readable) return;
      const auto found = supervision_.find(kind);
      const Supervision supervision = found == supervision_.end() ? Supervision() : found->second;
      const bool may_be_hidden = !supervision.seen && !hidden_registries_.empty();
      if (sees_watchers_ && !may_be_hidden) examine_watcher(kind, supervision);
      const bool sees_workers = attempt(&queue, "the workers", [&] {
        fleets_.push_back({kind, read_fleet(reader_, queue), supervision});
        examine_running_option(queue);
      });
      if (!sees_workers) return;
    }
    attempt(&queue, "the waiting jobs", [&] { examine_waiting(queue); });
  }

  // A custom source has no trigger of ql3's, so only the supervisor's results tell of its workers.
  void examine_view(const std::string& kind, const Supervision& supervision) {
    result_.kinds.push_back(kind);
    examine_watcher(kind, supervision);
    add({Severity::warn,
         "custom_source",
         kind,
         {},
         "this is a custom source, so its waiting jobs and idle workers are not checked"});
    std::map<std::string, const WorkerVerdict*> best;
    for (const WorkerVerdict& verdict : supervision.verdicts) {
      if (verdict.is_verified || !best.contains(verdict.worker.name)) {
        best[verdict.worker.name] = &verdict;
      }
    }
    for (const auto& [name, verdict] : best) {
      if (verdict->is_verified) {
        add({Severity::ok, "protected_by_probe", kind, name, "protected by a probe"});
      } else {
        add({Severity::fail, "unprotected_jobs", kind, name, verdict->reason,
             "see docs/5-extend/probes.md"});
      }
    }
  }

  inspect::QueueReader& reader_;
  const std::int64_t max_wait_;
  bool sees_watchers_ = false;
  std::vector<std::string> hidden_registries_;
  std::map<std::string, Supervision> supervision_;
  std::vector<SupervisedFleet> fleets_;
  Diagnosis result_;
};

}  // namespace

const char* name_of(Severity severity) {
  if (severity == Severity::ok) return "ok";
  return severity == Severity::warn ? "warn" : "fail";
}

std::string Diagnosis::headline() const {
  constexpr std::size_t named_max = 5;
  std::string queues =
      fmt::format("queue{} {}", kinds.size() > 1 ? "s" : "", fmt::join(kinds, ", "));
  if (kinds.empty()) queues = "no queue seen";
  if (kinds.size() > named_max) queues = fmt::format("{} queues", kinds.size());
  return fmt::format(
      "database {}, {}, {}", database, queues,
      watcher_seen ? "watcher seen " + oncall::ago(watcher_seen) : "no watcher seen");
}

bool Diagnosis::has_failure() const {
  return std::ranges::count(findings, Severity::fail, &Finding::severity) > 0;
}

std::vector<Finding> Diagnosis::condensed() const {
  constexpr std::int64_t alike_max = 10;
  std::map<std::string, std::int64_t> alike;
  for (const Finding& finding : findings) ++alike[finding.sentence()];
  std::vector<Finding> shown;
  for (const Finding& finding : findings) {
    std::int64_t& count = alike[finding.sentence()];
    if (count == 0) continue;
    shown.push_back(finding);
    if (finding.subject.empty() && kinds.size() > 1) shown.back().subject = finding.kind;
    if (count > alike_max) {
      shown.back().subject += fmt::format(" and {} more", std::exchange(count, 0) - 1);
    }
  }
  return shown;
}

Diagnosis diagnose(inspect::QueueReader& reader, std::int64_t max_wait) {
  return Examination(reader, max_wait).run();
}

}  // namespace ql3::cli::doctor
