#include "client/evidence/process/rules.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/worker/answers.hpp"
#include "client/worker/names.hpp"
#include "client/worker/reason_code.hpp"

namespace ql3 {

namespace {

constexpr char process_identity_advice[] =
    "use unique host names, or let the connection carry the tag of ql3 run";

// A PID is practically never reused this quickly within one namespace. An imprecise `started_at`
// is the more likely explanation.
constexpr std::chrono::seconds pid_reuse_min{2};

// PID_MAX_LIMIT of Linux. The host's own pid_max would not do: it can be lowered at any time.
constexpr std::int64_t pid_limit = 4'194'304;

// Whether the worker's stated identity places it in a namespace that is visible from here.
bool states_visible_namespace(const Worker& worker, const ProcessPlace& here) {
  return !worker.boot_id.empty() && worker.boot_id == here.boot_id &&
         !worker.pid_namespace.empty() &&
         (here.whole_host() || worker.pid_namespace == here.pid_namespace);
}

bool is_visible_place(const ProcessPlace& place, const ProcessPlace& here) {
  return place.boot_id == here.boot_id && (here.whole_host() || place.id() == here.id());
}

// The rules for one worker.
class ProcessCase {
 public:
  ProcessCase(const Worker& worker, const HostFacts& host, const PidFacts& pid)
      : worker_(worker),
        host_(host),
        here_(host.here),
        pid_(pid),
        name_(normalized_host(worker.host)),
        job_time_(worker.started_at.value_or(UnixTime::max())),
        stated_(states_visible_namespace(worker, host.here)) {}

  ProcessRuling decide() const {
    ProcessRuling ruling;
    for (const LiveProcess& process : pid_.processes) {
      if (may_be_worker(process)) ruling.candidates.push_back(process);
    }
    if (ruling.candidates.empty()) {
      Evidence absence = without_candidate();
      ruling.sign = absence.sign;
      ruling.answer = std::move(absence.answer);
      return ruling;
    }
    bool shared = ruling.candidates.size() > 1;
    for (const LiveProcess& process : ruling.candidates) {
      const ProcessSighting* const known = sighting_of(process);
      shared = shared || (known != nullptr && known->shared);
      if (known != nullptr && known->since <= job_time_) continue;
      ruling.record.push_back({here_, process.pid, process.started, earliest(process.started),
                               shared, host_.clocks.latest(process.started), job_time_,
                               host_.uptime});
    }
    if (!stated_ && (shared || ruling.candidates.front().in_container)) {
      ruling.answer =
          unverifiable_worker(fmt::format("a container has a process {} that may be the worker: {}",
                                          worker_.pid, process_identity_advice));
    } else if (may_belong_to_predecessor(ruling.candidates.front())) {
      ruling.answer = doubtful_age();
    } else if (ruling.candidates.front().suspended && worker_.lease_overdue()) {
      // Without an overdue lease, a stopped process is only a hung worker, and may continue.
      ruling.sign = Sign::maybe_frozen;
      ruling.answer = no_answer(fmt::format(
          "process {} is frozen, and its ql3 run is not renewing its lease", worker_.pid));
    } else {
      ruling.sign = Sign::process_running;
      ruling.answer = {Verdict::running,
                       Why::none,
                       fmt::format("process {} runs on {}", worker_.pid, here_.host),
                       {},
                       here_.host};
    }
    return ruling;
  }

 private:
  UnixTime earliest(Uptime uptime) const { return host_.clocks.earliest(uptime, job_time_); }

  // Whether the job started before this host booted, or before this container started.
  bool job_predates_place() const {
    return job_seen_before(here_.created) || earliest(here_.created) > job_time_;
  }

  bool job_seen_before(Uptime uptime) const {
    // A time in whole seconds does not tell two jobs apart.
    if (job_time_ % std::chrono::seconds(1) == UnixTime::zero()) return false;
    return std::any_of(pid_.sightings.begin(), pid_.sightings.end(),
                       [&](const ProcessSighting& seen) {
                         return seen.job == job_time_ && seen.place.boot_id == here_.boot_id &&
                                seen.seen_at < uptime;
                       });
  }

  bool states_other_place() const {
    if (stated_) return false;
    if (!worker_.boot_id.empty() && worker_.boot_id != here_.boot_id) return true;
    return !here_.whole_host() && !worker_.pid_namespace.empty() &&
           worker_.pid_namespace != here_.pid_namespace;
  }

  bool is_system_process(const LiveProcess& process) const {
    return process.kernel_thread || (here_.whole_host() && process.pid == 1);
  }

  const ProcessSighting* sighting_of(const LiveProcess& process) const {
    for (const ProcessSighting& seen : pid_.sightings) {
      if (seen.pid == process.pid && seen.started == process.started &&
          seen.place.boot_id == here_.boot_id && seen.place.pid_namespace == here_.pid_namespace) {
        return &seen;
      }
    }
    return nullptr;
  }

  bool is_ruled_out(const LiveProcess& process) const {
    return is_system_process(process) || states_other_place() || job_seen_before(process.started);
  }

  // Whether the clocks disagree on which of two successive processes took the job.
  bool may_belong_to_predecessor(const LiveProcess& process) const {
    const ProcessSighting* const known = sighting_of(process);
    const UnixTime since =
        known != nullptr ? known->surely_since : host_.clocks.latest(process.started);
    return job_time_ < since && std::any_of(pid_.sightings.begin(), pid_.sightings.end(),
                                            [&](const ProcessSighting& seen) {
                                              return seen.started != process.started &&
                                                     concerns_job(seen);
                                            });
  }

  bool may_be_worker(const LiveProcess& process) const {
    if (is_ruled_out(process)) return false;
    const ProcessSighting* const known = sighting_of(process);
    return (known != nullptr && known->since <= job_time_) ||
           earliest(process.started) <= job_time_;
  }

  bool concerns_job(const ProcessSighting& seen) const {
    return seen.since <= job_time_ && (stated_ || may_be_same_host(name_, seen.place.host));
  }

  bool seen_anywhere() const {
    return std::any_of(pid_.sightings.begin(), pid_.sightings.end(),
                       [&](const ProcessSighting& seen) { return concerns_job(seen); });
  }

  bool seen_here() const {
    return std::any_of(pid_.sightings.begin(), pid_.sightings.end(),
                       [&](const ProcessSighting& seen) {
                         return concerns_job(seen) && is_visible_place(seen.place, here_);
                       });
  }

  // Whether a sighting in another place can be from before a reboot or a container restart.
  bool is_from_predecessor(const ProcessSighting& seen) const {
    const bool older = seen.place.boot_id == here_.boot_id ? seen.started < here_.created
                                                           : seen.since < earliest(here_.created);
    if (seen.place.host != here_.host || !older) return false;
    if (here_.whole_host()) return seen.place.machine == here_.machine;
    return !seen.place.whole_host();
  }

  // Whether something shows that the worker may be running in another place with this name.
  bool may_run_elsewhere() const {
    for (const Namesake& other : host_.namesakes) {
      if (other.supervised && !is_visible_place(other.place, here_) &&
          may_be_same_host(name_, other.place.host)) {
        return true;
      }
    }
    if (states_other_place() && !job_predates_place()) return true;
    for (const ProcessSighting& seen : pid_.sightings) {
      if (!concerns_job(seen) || is_visible_place(seen.place, here_)) continue;
      if (!is_from_predecessor(seen) || !(job_predates_place() || seen_here())) return true;
    }
    return false;
  }

  // Whether the name alone is too weak to place a worker here.
  bool needs_sighting() const {
    return name_ != here_.host || short_host(name_) == "localhost" ||
           std::any_of(pid_.processes.begin(), pid_.processes.end(),
                       [&](const LiveProcess& process) { return is_system_process(process); });
  }

  // Whether a process that appears to be younger than the job may be its worker after all.
  bool age_is_doubtful(const LiveProcess& process) const {
    if (is_ruled_out(process)) return false;
    // The clock was stepped while no supervisor was watching.
    if (process.existed_at && *process.existed_at + clock_stamp_lag <= job_time_ &&
        job_time_ <= host_.now) {
      return true;
    }
    // With a supervisor on the host, a sighting may be of another container: their workers often
    // have the same PID, and a new container may get the namespace number of an earlier one.
    if (job_predates_place() || (seen_here() && !process.in_container)) return false;
    return earliest(process.started) <= job_time_ + pid_reuse_min;
  }

  ProbeAnswer doubtful_age() const {
    return unverifiable_worker(fmt::format(
        "process {} may have started before or after the job: check the clocks and started_at",
        worker_.pid));
  }

  // A live worker may be named HOST:PORT, and no process has that number.
  bool may_be_no_pid() const { return worker_.pid_is_from_name && !seen_anywhere(); }

  ProbeAnswer doubtful_number() const {
    return unverifiable_worker(fmt::format(
        "process {} was never seen on {}, so the number in the worker's name may be a port: let "
        "its connection carry the tag of ql3 run",
        worker_.pid, worker_.host));
  }

  Evidence without_candidate() const {
    if (pid_.hidden != PidFacts::Hidden::nothing) {
      const std::string what = pid_.hidden == PidFacts::Hidden::this_pid
                                   ? fmt::format("process {}", worker_.pid)
                                   : "all processes";
      return {Sign::none,
              no_answer(fmt::format("no permission to see {}: mount /proc without hidepid", what))};
    }
    for (const LiveProcess& process : pid_.processes) {
      if (age_is_doubtful(process)) return {Sign::none, doubtful_age()};
    }
    if (stated_ && may_be_no_pid()) return {Sign::none, doubtful_number()};
    if (stated_) return {Sign::process_exit, dead()};
    if (std::optional<ProbeAnswer> doubt = doubt_about_absence()) {
      // A twin container's worker that is placed elsewhere is expected to be missing here.
      const bool placed_elsewhere = states_other_place() || (seen_anywhere() && !seen_here());
      const bool unseen = worker_.is_wrapper_running() && !placed_elsewhere;
      return {unseen ? Sign::process_unseen : Sign::none, std::move(*doubt)};
    }
    return {seen_here() ? Sign::process_exit : Sign::process_missing, dead()};
  }

  // Why the absence of the process from this place does not prove its death.
  std::optional<ProbeAnswer> doubt_about_absence() const {
    if (may_run_elsewhere()) {
      return unverifiable_worker(
          fmt::format("another host or container named {} may still be running: {}", worker_.host,
                      process_identity_advice));
    }
    // A wrapper that has not ended is a hint that the name does not mean what it seems to.
    const bool wrapper_may_run = worker_.is_wrapper_running() ||
                                 worker_.incarnation_state == "lapsed" ||
                                 worker_.incarnation_state == "presumed";
    if (wrapper_may_run && !seen_anywhere()) {
      return no_answer(
          fmt::format("process {} was never seen on {}, but its ql3 run has not ended: if the job "
                      "has lost its process, use ql3 requeue --stop-worker",
                      worker_.pid, worker_.host));
    }
    if (needs_sighting() && !seen_anywhere()) {
      return unverifiable_worker(
          fmt::format("{}:{} is ambiguous and was never seen alive on {}: {}", worker_.host,
                      worker_.pid, here_.host, process_identity_advice));
    }
    if (!here_.whole_host() && job_predates_place() && !seen_here() && host_.namesakes.empty()) {
      return unverifiable_worker(
          "the job is older than this container, and no supervisor is known from an earlier one: "
          "use ql3 requeue if that container is gone");
    }
    if (may_be_no_pid()) return doubtful_number();
    return std::nullopt;
  }

  ProbeAnswer dead() const {
    const std::string seen =
        pid_.processes.empty()
            ? fmt::format("no process {}", worker_.pid)
            : fmt::format("process {} is another one, started later", worker_.pid);
    nlohmann::json evidence = {{"host", here_.host}, {"pid", worker_.pid}, {"seen", seen}};
    if (stated_ || seen_here()) evidence["boot_id"] = here_.boot_id;
    return {Verdict::not_running, Why::none, fmt::format("{} on {}", seen, here_.host),
            lenient_dump(evidence), here_.host};
  }

  // The kernel stamps inodes with a clock that lags by up to one timer tick.
  static constexpr std::chrono::milliseconds clock_stamp_lag{10};

  const Worker& worker_;
  const HostFacts& host_;
  const ProcessPlace& here_;
  const PidFacts& pid_;
  const std::string name_;
  const UnixTime job_time_;
  const bool stated_;
};

}  // namespace

std::optional<ProbeAnswer> process_out_of_scope(const Worker& worker, const HostFacts& host) {
  const bool stated = states_visible_namespace(worker, host.here);
  const bool local = stated || may_be_same_host(normalized_host(worker.host), host.here.host);
  if (worker.host.empty() || worker.pid <= 0 || !worker.started_at) {
    ProbeAnswer answer =
        unverifiable_worker(with_code("the job has no recorded worker process; ql3 doctor checks "
                                      "the workers (docs/1-start/stuck-jobs.md)",
                                      no_worker_code));
    if (!local) answer.host = worker.host;
    return answer;
  }
  // Clients are also named HOST:UNIX_TIME or HOST:RANDOM.
  if (worker.pid > pid_limit) {
    ProbeAnswer answer =
        unverifiable_worker(fmt::format("{} is too large for a PID: name the worker HOST:PID, or "
                                        "let its connection carry the tag of ql3 run",
                                        worker.pid));
    if (!local) answer.host = worker.host;
    return answer;
  }
  if (!local) {
    return worker_out_of_reach(
        worker.host,
        fmt::format("the worker is on {}: run a supervisor there, or let its connection carry the "
                    "tag of ql3 run",
                    worker.host));
  }
  const bool namespace_valid =
      worker.pid_namespace.find_first_not_of("0123456789") == std::string::npos &&
      !worker.pid_namespace.starts_with('0');
  if (!namespace_valid || !(worker.boot_id.empty() || is_uuid(worker.boot_id))) {
    return unverifiable_worker(
        "boot_id or pid_namespace is malformed: use the contents of "
        "/proc/sys/kernel/random/boot_id and the target of /proc/self/ns/pid");
  }
  if (host.here.pid_namespace.empty()) {
    return no_answer("/proc does not show the supervisor's PID namespace: mount it there");
  }
  if (!stated && !host.here.whole_host() && !host.same_container) {
    return no_answer(
        "use process:container if the workers run in this container; other processes are not "
        "visible");
  }
  return std::nullopt;
}

ProcessRuling judge_process(const Worker& worker, const HostFacts& host, const PidFacts& pid) {
  return ProcessCase(worker, host, pid).decide();
}

}  // namespace ql3
