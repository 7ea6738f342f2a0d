#include "cli/findings/workers.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include <fmt/format.h>

#include "cli/findings/shared_wrappers.hpp"
#include "cli/run/tag_url.hpp"
#include "client/worker/names.hpp"

namespace ql3::cli::findings {

namespace {

// A worker that connects for each job is between two sessions most of the time.
constexpr double departed_taker_seconds = 600;
constexpr const char* name_fix = "start it with ql3 run, and put QL3_WORKER in its name";
constexpr const char* same_login_fix = "set QL3_DSN to the worker's URL";
constexpr const char* pooler_fix =
    "set application_name_add_host = 1 in PgBouncer and restart the worker, or connect it without "
    "the pooler";

std::string wrap_fix(const Fleet& fleet) {
  return fmt::format("start it with ql3 run --presume-dead 60s{} -- COMMAND",
                     fleet.tag_url.empty() ? "" : " --tag-url " + fleet.tag_url);
}

oncall::WorkerLabel label_of(const Taker& taker) {
  if (taker.worker.empty()) return {};
  return {taker.worker, normalized_host(parse_worker_name(taker.worker).host)};
}

std::string whole_seconds_ago(double age) { return oncall::ago(static_cast<std::int64_t>(age)); }

// The sessions without a tag that look like one worker.
struct UntaggedWorker {
  const SupervisedFleet* queue;
  const Taker* latest;
  const Session* session;  // one that is still open
  bool is_explained = false;
};

class WorkerExamination {
 public:
  WorkerExamination(std::span<const SupervisedFleet> queues, std::span<const Session> sessions,
                    bool has_unread_queue)
      : queues_(queues), sessions_(sessions), served_(queues, has_unread_queue) {
    for (const Session& session : sessions) {
      by_pid_[session.pid] = &session;
      const std::string tag = tag_in(session.name);
      if (!tag.empty()) tagged_sessions_.emplace(tag, &session);
      if (!tag.empty() && session.other_database.empty()) connected_here_.insert(tag);
    }
    for (const SupervisedFleet& queue : queues) {
      for (const Wrapper& each : queue.fleet.wrappers) {
        const auto [known, is_new] = wrappers_.try_emplace(each.tag, &queue, &each);
        const bool is_better = !known->second.second->is_live || served_.has(each.tag, queue.kind);
        if (each.is_live && is_better) known->second = {&queue, &each};
        if (is_new && each.is_live) ++wrappers_of_host_[each.host];
        if (is_new) all_wrappers_.push_back(&each);
      }
      for (const oncall::JobGroup& jobs : queue.running) {
        if (auto finding = ended_process_of(jobs.worker.facts, queue.fleet)) {
          ended_processes_.try_emplace(tag_in(jobs.worker.facts.incarnation), std::move(*finding));
        }
      }
    }
    for (const SupervisedFleet& queue : queues) sort_takers(queue);
  }

  std::vector<Finding> run() {
    for (const SupervisedFleet& queue : queues_) report_unrecovered_rows(queue);
    for (const auto& [tag, entry] : wrappers_) {
      const auto [queue, wrapper] = entry;
      const std::optional<Finding> lockout = lockout_of(*wrapper);
      if (lockout) report(*lockout, tag, wrapper->host);
      if (!wrapper->is_live) {
        if (!lockout) report_silent(*wrapper);
        continue;
      }
      std::string name = wrapper->host;
      if (wrappers_of_host_[name] > 1) name += fmt::format(":{}", wrapper->pid);
      const auto ended = ended_processes_.find(tag);
      const bool has_ended_process = ended != ended_processes_.end();
      if (has_ended_process) report(ended->second, tag, name);
      if (!unrecovered_.contains(tag)) {
        const Finding finding = examine(*wrapper, queue->fleet);
        if (!has_ended_process || finding.severity != Severity::ok) report(finding, tag, name);
      }
      if (wrapper->forking_fix.empty()) continue;
      report(
          warning(
              "worker_forks",
              "runs child processes, and the job of a child that dies may still be shown as alive",
              wrapper->forking_fix),
          tag, name);
    }
    for (const UntaggedWorker& worker : untagged_) report_untagged(worker);
    for (const SupervisedFleet& queue : queues_) {
      report_orphaned_tags(queue);
      for (const oncall::JobGroup& jobs : queue.running) {
        const Sight sight = sight_of(queue.supervision, jobs.worker);
        const bool is_probed = !jobs.worker.tagged && jobs.state != "unknown";
        if (is_probed && sight != Sight::unseen) report_named(queue, jobs.worker, sight);
      }
    }
    // A worker that a probe protects may be idle and have no session.
    if (findings_.empty() && untagged_.empty()) findings_ = examine_deserted_queues(queues_);
    report_scheduled_runs();
    report_missed_queues(queues_, findings_);
    for (Finding& each : examine_unused_queues(queues_, served_))
      findings_.push_back(std::move(each));
    return std::move(findings_);
  }

 private:
  void report(const Finding& finding, const std::string& tag, const std::string& subject) {
    for (const std::string& kind : served_.by(tag)) findings_.push_back(finding.of(kind, subject));
  }

  // The wrappers that have written such rows must not be called protected.
  void report_unrecovered_rows(const SupervisedFleet& queue) {
    const std::optional<Finding> finding = unrecovered_rows_of(queue.fleet);
    if (!finding) return;
    findings_.emplace_back(finding->of(queue.kind)).is_advisory = true;
    unrecovered_.insert(queue.fleet.inserters.begin(), queue.fleet.inserters.end());
    if (!queue.fleet.hands_jobs_on) return;
    for (const Taker& taker : queue.fleet.takers) {
      if (taker.has_incarnation) unrecovered_.insert(tag_in(taker.name));
    }
  }

  // Between two runs of a scheduled command, no wrapper is running.
  void report_scheduled_runs() {
    if (all_wrappers_.empty() || std::ranges::any_of(all_wrappers_, &Wrapper::is_live)) return;
    const Wrapper& latest = *std::ranges::min(all_wrappers_, {}, &Wrapper::age);
    if (const std::optional<Finding> finding = short_runs_of(latest, all_wrappers_)) {
      report(*finding, latest.tag, latest.host);
    }
  }

  const Session* session_of(const Taker& taker) const {
    const auto found = by_pid_.find(taker.backend);
    if (found == by_pid_.end()) return nullptr;
    const Session& session = *found->second;
    // The sessions were read first, so their ages are slightly low.
    const bool is_reused_pid = session.age && *session.age + 10 < taker.age;
    const bool is_same = session.name == taker.name && session.role == taker.role;
    return is_same && !is_reused_pid ? &session : nullptr;
  }

  // A session that is gone was probably replaced if a worker has started since.
  static bool is_superseded(const SupervisedFleet& queue, const Taker& taker) {
    const auto is_newer_wrapper = [&](const Wrapper& each) { return each.age < taker.age; };
    const auto is_newer_named = [&](const Taker& each) {
      return each.age < taker.age && !each.worker.empty() && each.worker != taker.worker &&
             sight_of(queue.supervision, label_of(each)) == Sight::seen;
    };
    return std::ranges::any_of(queue.fleet.wrappers, is_newer_wrapper) ||
           std::ranges::any_of(queue.fleet.takers, is_newer_named);
  }

  void sort_takers(const SupervisedFleet& queue) {
    std::set<std::tuple<std::string, std::string, std::string, std::string>> listed;
    std::set<std::tuple<std::string, std::string, std::string, std::string>> departed;
    for (const Taker& taker : queue.fleet.takers) {
      if (const std::string tag = tag_in(taker.name); !tag.empty()) {
        latest_takers_.try_emplace(tag, &taker);
        if (!queue.fleet.own_table_kind.empty()) row_markers_.insert(tag);
        continue;
      }
      const auto key = std::tuple(taker.role, taker.address, taker.name, taker.worker);
      const Session* const session = session_of(taker);
      if (listed.contains(key)) continue;
      if (session == nullptr && (taker.age > departed_taker_seconds ||
                                 !departed.insert(key).second || is_superseded(queue, taker))) {
        continue;
      }
      listed.insert(key);
      untagged_.push_back({&queue, &taker, session});
    }
  }

  // An untagged taker that may be this wrapper's worker. An application can have a second pool,
  // which keeps the tag while the queue's library replaces it with a name of its own.
  UntaggedWorker* find_renamed_worker(const Wrapper& wrapper, bool has_tagged_session) {
    for (UntaggedWorker& worker : untagged_) {
      const Taker& taker = *worker.latest;
      const std::string host = label_of(taker).host;
      const bool has_default_name = taker.name.empty() || taker.name == "psql";
      const bool is_older =
          !wrapper.is_pooled && worker.session != nullptr && worker.session->age > wrapper.age;
      const bool is_near = host.empty() ? taker.address == wrapper.address
                                        : may_be_same_host(host, normalized_host(wrapper.host));
      if (taker.role == wrapper.role && taker.age <= wrapper.age && is_near && !is_older &&
          !(has_tagged_session && has_default_name)) {
        return &worker;
      }
    }
    return nullptr;
  }

  static Finding other_role(const Wrapper& wrapper, const std::string& role) {
    return failure("other_role",
                   fmt::format(R"(connects as "{}", but its wrapper as "{}")", role, wrapper.role),
                   same_login_fix);
  }

  static Finding overridden_tag(UntaggedWorker& worker) {
    worker.is_explained = true;
    const Taker& taker = *worker.latest;
    const bool is_seen = sight_of(worker.queue->supervision, label_of(taker)) == Sight::seen;
    const std::string session =
        taker.name.empty() ? "an unnamed connection" : fmt::format("connection \"{}\"", taker.name);
    const std::string text = session + " took jobs without the tag of ql3 run";
    const std::string fix = taker.name.starts_with("pgboss")
                                ? "pass --tag-url DATABASE_URL to ql3 run"
                                : wrapper::tag_remedy(taker.name, "");
    if (!is_seen) return failure("tag_overridden", text, unless_recorder(fix, worker.queue->fleet));
    return warning("tag_overridden", "protected only while its host is up, because " + text, fix);
  }

  Finding examine(const Wrapper& wrapper, const Fleet& fleet) {
    if (const auto took = latest_takers_.find(wrapper.tag); took != latest_takers_.end()) {
      const Taker& taker = *took->second;
      if (taker.role.empty()) {
        return failure(
            "other_role",
            "its wrapper's role cannot update the job table, or a second role has its tag",
            same_login_fix);
      }
      if (taker.role != wrapper.role) return other_role(wrapper, taker.role);
      const Proof proof = row_markers_.contains(wrapper.tag) ? Proof::marked_row : Proof::job;
      if (taker.has_incarnation) return protection_of(wrapper, fleet, proof);
      return failure(
          "pooler_hides_tag",
          "its driver or a pooler set its tag after the login, so the tag may be another client's",
          fmt::format("without a pooler, have the driver send the name when it connects, which in "
                      "JDBC takes assumeMinServerVersion=13; with one, {}",
                      pooler_fix));
    }
    if (std::ranges::all_of(queues_, [](const auto& each) { return each.fleet.reads_names; })) {
      if (wrapper.has_seen_tag) return protection_of(wrapper, fleet, Proof::tag_only);
      return warning("tag_unseen", "no job has named it yet",
                     "put QL3_WORKER in the worker's name");
    }
    const Session* own = nullptr;
    const Session* foreign = nullptr;
    for (auto [each, end] = tagged_sessions_.equal_range(wrapper.tag); each != end; ++each) {
      const Session* const session = each->second;
      (session->role == wrapper.role && session->other_database.empty() ? own : foreign) = session;
    }
    if (own == nullptr && foreign != nullptr) {
      if (foreign->other_database.empty()) return other_role(wrapper, foreign->role);
      return failure("other_database",
                     fmt::format("connects to database \"{}\", but its wrapper to this one",
                                 foreign->other_database),
                     same_login_fix);
    }
    if (UntaggedWorker* const worker = find_renamed_worker(wrapper, own != nullptr)) {
      return overridden_tag(*worker);
    }
    if (own != nullptr && wrapper.is_pooled && own->name == wrapper.tag) {
      return warning("pooler_hides_tag",
                     "is unprotected if it connects through its wrapper's pooler", pooler_fix);
    }
    if (own != nullptr || wrapper.has_seen_tag)
      return protection_of(wrapper, fleet, Proof::tag_only);
    return warning("tag_unseen", "no connection has had its tag yet",
                   unless_recorder(wrapper::tag_remedy("", ""), fleet));
  }

  void report_silent(const Wrapper& wrapper) {
    bool is_in_use = connected_here_.contains(wrapper.tag);
    for (const SupervisedFleet& queue : queues_) {
      for (const oncall::JobGroup& jobs : queue.running) {
        if (tag_in(jobs.worker.facts.incarnation) != wrapper.tag) continue;
        if (jobs.state == "unknown" || jobs.state == "dead") return;  // their finding names it
        is_in_use = true;
      }
    }
    if (wrapper.ended_age || !is_in_use) return;
    report(
        warning("wrapper_silent",
                fmt::format(
                    "its wrapper has been silent for {}, but a job or a session still has its tag",
                    oncall::duration_text(wrapper.silent_for)),
                "if the worker is running, see in its log why ql3 run cannot reach the database"),
        wrapper.tag, wrapper.host);
  }

  void report_named(const SupervisedFleet& queue, const oncall::WorkerLabel& worker, Sight sight) {
    if (!reported_.insert(worker.name).second) return;
    if (sight == Sight::seen) {
      findings_.push_back({Severity::ok, "protected_by_probe", queue.kind, worker.name,
                           "protected for as long as ql3 can see its process or pod"});
    } else {
      findings_.push_back({Severity::warn, "probe_unconfirmed", queue.kind, worker.name,
                           "runs without ql3 run, so its death may go unnoticed",
                           wrap_fix(queue.fleet)});
    }
  }

  void report_untagged(const UntaggedWorker& worker) {
    const Taker& taker = *worker.latest;
    oncall::WorkerLabel label = label_of(taker);
    const Sight sight = sight_of(worker.queue->supervision, label);
    if (label.name.empty()) label.name = taker.address.empty() ? "local socket" : taker.address;
    if (worker.is_explained || sight == Sight::unseen) reported_.insert(label.name);
    if (worker.is_explained) return;
    if (sight != Sight::unseen) {
      if (worker.session != nullptr) report_named(*worker.queue, label, sight);
    } else if (worker.queue->fleet.reads_names) {
      findings_.push_back(
          {Severity::fail, "no_wrapper", worker.queue->kind, label.name,
           fmt::format("took jobs {} under a name without a tag", whole_seconds_ago(taker.age)),
           name_fix});
    } else {
      const std::string name = taker.name.empty() || taker.name == label.name
                                   ? ""
                                   : fmt::format(", connection \"{}\"", taker.name);
      findings_.push_back({Severity::fail, "no_wrapper", worker.queue->kind, label.name,
                           fmt::format("took jobs {} without ql3 run (role \"{}\"{}){}",
                                       whole_seconds_ago(taker.age), taker.role, name,
                                       label.host.empty() ? "" : ", and ql3 cannot see it"),
                           unless_recorder(wrap_fix(worker.queue->fleet), worker.queue->fleet)});
    }
  }

  // A wrapper that is connected here, and is not registered, has rejected the queue's owner.
  std::string registration_fix(const SupervisedFleet& queue, const Taker& taker) const {
    const auto connected = std::ranges::count_if(sessions_, [&](const Session& each) {
      return each.name.starts_with("ql3 run") && each.role == taker.role &&
             each.other_database.empty();
    });
    const auto registered = std::ranges::count_if(queue.fleet.wrappers, [&](const Wrapper& each) {
      return each.is_live && each.role == taker.role;
    });
    if (connected <= registered) return same_login_fix;
    return fmt::format("pass --schema {} to ql3 run, which connects here; its log has the cause",
                       queue.fleet.schema);
  }

  // Tags that have taken jobs, and for which no wrapper runs here.
  void report_orphaned_tags(const SupervisedFleet& queue) {
    for (const Taker& taker : queue.fleet.takers) {
      const std::string tag = tag_in(taker.name);
      if (tag.empty() || reported_.contains(tag)) continue;
      const bool is_connected = connected_here_.contains(tag);
      if (const auto known = wrappers_.find(tag); known != wrappers_.end()) {
        const Wrapper& wrapper = *known->second.second;
        const std::optional<Finding> finding = survival_of(wrapper, taker, is_connected);
        if (!finding) continue;
        findings_.push_back(finding->of(queue.kind, wrapper.host));
      } else if (is_connected) {
        findings_.push_back({Severity::fail, "wrapper_elsewhere", queue.kind,
                             taker.address.empty() ? "local socket" : taker.address,
                             "took jobs, but its wrapper has not registered in this database",
                             registration_fix(queue, taker)});
      } else {
        continue;
      }
      reported_.insert(tag);
    }
  }

  std::span<const SupervisedFleet> queues_;
  std::span<const Session> sessions_;
  ServedQueues served_;
  std::map<std::int64_t, const Session*> by_pid_;
  std::multimap<std::string, const Session*> tagged_sessions_;
  std::map<std::string, std::pair<const SupervisedFleet*, const Wrapper*>> wrappers_;  // by tag
  std::map<std::string, const Taker*> latest_takers_;                                  // by tag
  std::map<std::string, Finding> ended_processes_;                                     // by tag
  std::map<std::string, int> wrappers_of_host_;
  std::vector<const Wrapper*> all_wrappers_;
  std::vector<UntaggedWorker> untagged_;
  std::set<std::string> reported_;
  std::set<std::string> connected_here_;  // tags
  std::set<std::string> row_markers_;     // tags
  std::set<std::string> unrecovered_;     // tags
  std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> examine_workers(std::span<const SupervisedFleet> queues,
                                     std::span<const Session> sessions, bool has_unread_queue) {
  return WorkerExamination(queues, sessions, has_unread_queue).run();
}

}  // namespace ql3::cli::findings
