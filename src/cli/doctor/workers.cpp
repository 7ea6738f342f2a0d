#include "cli/doctor/workers.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <tuple>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/inspect/forking_workers.hpp"
#include "cli/run/tag_url.hpp"
#include "client/worker/names.hpp"

namespace ql3::cli::doctor {

namespace {

// A worker that connects for each job is between two sessions most of the time.
constexpr double departed_taker_seconds = 600;
constexpr const char* wrap_fix = "start it with ql3 run --presume-dead 60s -- COMMAND";
constexpr const char* name_fix = "start it with ql3 run, and put QL3_WORKER in its name";
constexpr const char* same_login_fix = "set QL3_DSN to the worker's URL";
constexpr const char* pooler_fix =
    "set application_name_add_host = 1 in PgBouncer, or pass --trust-pooler to ql3 run";

enum class Sight : std::uint8_t { unseen, maybe, seen };

// Whether a probe could tell that a worker of this name has died.
Sight sight_of(const Supervision& supervision, const oncall::WorkerLabel& worker) {
  if (supervision.has_custom_probe) return Sight::maybe;
  if (worker.host.empty()) return Sight::unseen;
  bool is_denied = false;
  bool sees_neighbor = false;
  for (const WorkerVerdict& verdict : supervision.verdicts) {
    if (verdict.worker.tagged || verdict.worker.host != worker.host) continue;
    if (verdict.worker.name == worker.name && verdict.is_verified) return Sight::seen;
    is_denied |= verdict.worker.name == worker.name;
    sees_neighbor |= verdict.is_verified;
  }
  if (is_denied) return Sight::unseen;
  const bool names_process = parse_worker_name(worker.name).pid != 0;
  if (names_process && (sees_neighbor || supervision.hosts.contains(short_host(worker.host)))) {
    return Sight::seen;
  }
  return supervision.has_pod_probe ? Sight::maybe : Sight::unseen;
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
  WorkerExamination(std::span<const SupervisedFleet> queues, std::span<const Session> sessions)
      : queues_(queues) {
    for (const Session& session : sessions) {
      by_pid_[session.pid] = &session;
      if (!tag_in(session.name).empty()) tagged_sessions_.emplace(tag_in(session.name), &session);
    }
    for (const SupervisedFleet& queue : queues) {
      for (const Wrapper& each : queue.fleet.wrappers) {
        const auto [known, is_new] = wrappers_.try_emplace(each.tag, &queue, &each);
        if (each.is_live && !known->second.second->is_live) known->second = {&queue, &each};
        if (is_new && each.is_live) ++wrappers_of_host_[each.host];
        if (is_new && each.is_live && each.presume_after) ++witnesses_of_role_[each.role];
      }
    }
    for (const SupervisedFleet& queue : queues) sort_takers(queue);
  }

  std::vector<Finding> run() {
    for (const auto& [tag, entry] : wrappers_) {
      if (!entry.second->is_live) continue;
      Finding finding = examine(*entry.second);
      finding.kind = entry.first->kind;
      finding.subject = entry.second->host;
      if (wrappers_of_host_[finding.subject] > 1) {
        finding.subject += fmt::format(":{}", entry.second->pid);
      }
      findings_.push_back(finding);
      if (entry.second->forking_fix.empty()) continue;
      findings_.push_back({Severity::warn, "worker_forks", finding.kind, finding.subject,
                           inspect::forking_limit, entry.second->forking_fix});
    }
    for (const UntaggedWorker& worker : untagged_) report_untagged(worker);
    for (const SupervisedFleet& queue : queues_) {
      report_orphaned_tags(queue);
      for (const UncoveredJobs& jobs : queue.fleet.running) report_running(queue, jobs);
    }
    return std::move(findings_);
  }

 private:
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
    return {Severity::fail,
            "other_role",
            {},
            {},
            fmt::format(R"(connects as "{}", but its wrapper as "{}")", role, wrapper.role),
            same_login_fix};
  }

  static Finding overridden_tag(UntaggedWorker& worker) {
    worker.is_explained = true;
    const Taker& taker = *worker.latest;
    const bool is_seen = sight_of(worker.queue->supervision, label_of(taker)) == Sight::seen;
    const std::string session =
        taker.name.empty() ? "an unnamed connection" : fmt::format("connection \"{}\"", taker.name);
    return {is_seen ? Severity::warn : Severity::fail,
            "tag_overridden",
            {},
            {},
            fmt::format("{}{} took jobs without the tag of ql3 run",
                        is_seen ? "protected only while its host is up, because " : "", session),
            taker.name.starts_with("pgboss") ? "pass --tag-url DATABASE_URL to ql3 run"
                                             : wrapper::tag_remedy(taker.name, "")};
  }

  Finding examine(const Wrapper& wrapper) {
    if (const auto took = latest_takers_.find(wrapper.tag); took != latest_takers_.end()) {
      const Taker& taker = *took->second;
      if (taker.role.empty()) {
        return {Severity::fail,
                "other_role",
                {},
                {},
                "its wrapper's role cannot update the job table, or a second role has its tag",
                same_login_fix};
      }
      if (taker.role != wrapper.role) return other_role(wrapper, taker.role);
      if (taker.has_incarnation) return protection_of(wrapper);
      return {Severity::fail,
              "pooler_hides_tag",
              {},
              {},
              "its tag comes through a pooler, which may leave it to another client",
              pooler_fix};
    }
    if (std::ranges::all_of(queues_, [](const auto& each) { return each.fleet.reads_names; })) {
      if (wrapper.has_seen_tag) return protection_of(wrapper);
      return {Severity::warn,
              "tag_unseen",
              {},
              {},
              "no job has named it yet",
              "put QL3_WORKER in the worker's name"};
    }
    const Session* own = nullptr;
    const Session* foreign = nullptr;
    for (auto [each, end] = tagged_sessions_.equal_range(wrapper.tag); each != end; ++each) {
      const Session* const session = each->second;
      (session->role == wrapper.role && session->other_database.empty() ? own : foreign) = session;
    }
    if (own == nullptr && foreign != nullptr) {
      if (foreign->other_database.empty()) return other_role(wrapper, foreign->role);
      return {Severity::fail,
              "other_database",
              {},
              {},
              fmt::format("connects to database \"{}\", but its wrapper to this one",
                          foreign->other_database),
              same_login_fix};
    }
    if (UntaggedWorker* const worker = find_renamed_worker(wrapper, own != nullptr)) {
      return overridden_tag(*worker);
    }
    if (own != nullptr && wrapper.is_pooled && own->name == wrapper.tag) {
      return {Severity::warn,
              "pooler_hides_tag",
              {},
              {},
              "is unprotected if it connects through its wrapper's pooler",
              pooler_fix};
    }
    if (own != nullptr || wrapper.has_seen_tag) return protection_of(wrapper);
    return {Severity::warn,
            "tag_unseen",
            {},
            {},
            "no connection has had its tag yet",
            wrapper::tag_remedy("", "")};
  }

  Finding protection_of(const Wrapper& wrapper) {
    if (!wrapper.presume_after && !wrapper.lease) {
      return {Severity::warn,
              "container_unprotected",
              {},
              {},
              "protected, but a lost container is not recovered",
              "use --presume-dead 60s"};
    }
    constexpr std::int64_t fast_rule_seconds = 13;
    constexpr std::int64_t presumption_delay = 5;
    std::int64_t seconds = wrapper.lease.value_or(0) * 3 / 2;
    if (wrapper.presume_after) seconds = *wrapper.presume_after + presumption_delay;
    std::string text = "protected; a killed container is recovered in about ";
    if (wrapper.presume_after && wrapper.has_fast_rule) {
      text += fmt::format("{} s, a lost host in ", fast_rule_seconds);
    }
    text += oncall::duration_text(seconds);
    if (wrapper.presume_after && witnesses_of_role_[wrapper.role] < 2) {
      text += ", counted from its successor's start";
    }
    return {Severity::ok, "protected", {}, {}, text};
  }

  void report_named(const SupervisedFleet& queue, const oncall::WorkerLabel& worker, Sight sight) {
    if (!reported_.insert(worker.name).second) return;
    if (sight == Sight::seen) {
      findings_.push_back({Severity::ok, "protected_by_probe", queue.kind, worker.name,
                           "protected for as long as ql3 can see its process or pod"});
    } else {
      findings_.push_back({Severity::warn, "probe_unconfirmed", queue.kind, worker.name,
                           "runs without ql3 run, so its death may go unnoticed", wrap_fix});
    }
  }

  void report_untagged(const UntaggedWorker& worker) {
    const Taker& taker = *worker.latest;
    oncall::WorkerLabel label = label_of(taker);
    const Sight sight = sight_of(worker.queue->supervision, label);
    if (label.name.empty()) label.name = taker.address.empty() ? "local socket" : taker.address;
    if (worker.is_explained) {
      reported_.insert(label.name);
    } else if (sight != Sight::unseen) {
      if (worker.session != nullptr) report_named(*worker.queue, label, sight);
    } else if (worker.queue->fleet.reads_names) {
      reported_.insert(label.name);
      findings_.push_back(
          {Severity::fail, "no_wrapper", worker.queue->kind, label.name,
           fmt::format("took jobs {} under a name without a tag", whole_seconds_ago(taker.age)),
           name_fix});
    } else {
      reported_.insert(label.name);
      const std::string name = taker.name.empty() || taker.name == label.name
                                   ? ""
                                   : fmt::format(", connection \"{}\"", taker.name);
      findings_.push_back({Severity::fail, "no_wrapper", worker.queue->kind, label.name,
                           fmt::format("took jobs {} without ql3 run (role \"{}\"{}){}",
                                       whole_seconds_ago(taker.age), taker.role, name,
                                       label.host.empty() ? "" : ", and ql3 cannot see it"),
                           wrap_fix});
    }
  }

  // A pooler keeps the name of a client that has left.
  static bool has_left_pooler(const Wrapper& wrapper, const Taker& taker) {
    const bool was_hidden = !taker.has_incarnation && wrapper.ended_age < taker.age;
    return wrapper.is_pooled || taker.name != wrapper.tag || was_hidden;
  }

  // Sessions that are open and have a tag for which no wrapper runs here.
  void report_orphaned_tags(const SupervisedFleet& queue) {
    for (const Taker& taker : queue.fleet.takers) {
      const std::string tag = tag_in(taker.name);
      const auto known = wrappers_.find(tag);
      const bool is_known = known != wrappers_.end();
      if (tag.empty() || (is_known && known->second.second->is_live)) continue;
      if (is_known && has_left_pooler(*known->second.second, taker)) continue;
      if (!tagged_sessions_.contains(tag) || !reported_.insert(tag).second) continue;
      if (!is_known) {
        findings_.push_back({Severity::fail, "wrapper_elsewhere", queue.kind,
                             taker.address.empty() ? "local socket" : taker.address,
                             "took jobs, but its wrapper has not registered in this database",
                             same_login_fix});
      } else if (known->second.second->ended_age) {
        findings_.push_back({Severity::fail, "wrapper_ended", queue.kind,
                             known->second.second->host,
                             "is still connected after its wrapper ended",
                             "wrap the worker itself, not a command that starts it and exits"});
      }
    }
  }

  void report_running(const SupervisedFleet& queue, const UncoveredJobs& running) {
    const auto columns = nlohmann::json::parse(running.identity, nullptr, false);
    const auto wrapper = wrappers_.find(tag_in(inspect::text_of(columns, "incarnation")));
    if (wrapper != wrappers_.end()) {
      // Its wrapper has a finding already, or will be taken for dead.
      const Wrapper& known = *wrapper->second.second;
      if (known.is_live || (!known.ended_age && (known.presume_after || known.lease))) return;
    }
    oncall::WorkerLabel worker = oncall::label_worker(running.identity);
    const Sight sight = sight_of(queue.supervision, worker);
    if (sight != Sight::unseen) return report_named(queue, worker, sight);
    const bool is_named = !worker.host.empty();
    if (is_named && reported_.contains(worker.name)) return;
    const std::string jobs =
        fmt::format("{}{}", running.jobs >= uncovered_jobs_max ? "at least " : "",
                    oncall::counted(running.jobs, "running job"));
    // Other unknown jobs may belong to a live worker, so the advice names only this one.
    const std::string requeue = oncall::command_line(
        {{}, "requeue", {queue.kind}, {"--worker", worker.name, "--reason", "the worker is gone"}},
        {});
    std::string cause = is_named ? "ql3 cannot see its worker" : "no worker is recorded";
    if (wrapper != wrappers_.end()) {
      worker.name = wrapper->second.second->host;
      cause = "its wrapper no longer reports";
    } else if (!is_named) {
      worker.name.clear();
    }
    findings_.push_back(
        {Severity::fail, "unprotected_jobs", queue.kind, worker.name,
         fmt::format("{} would not come back, because {}", jobs, cause),
         "if you are sure that no process is executing those jobs, run " + requeue});
  }

  std::span<const SupervisedFleet> queues_;
  std::map<std::int64_t, const Session*> by_pid_;
  std::multimap<std::string, const Session*> tagged_sessions_;
  std::map<std::string, std::pair<const SupervisedFleet*, const Wrapper*>> wrappers_;  // by tag
  std::map<std::string, const Taker*> latest_takers_;                                  // by tag
  std::map<std::string, int> wrappers_of_host_;
  std::map<std::string, int> witnesses_of_role_;
  std::vector<UntaggedWorker> untagged_;
  std::set<std::string> reported_;
  std::vector<Finding> findings_;
};

}  // namespace

std::vector<Finding> examine_workers(std::span<const SupervisedFleet> queues,
                                     std::span<const Session> sessions) {
  return WorkerExamination(queues, sessions).run();
}

}  // namespace ql3::cli::doctor
