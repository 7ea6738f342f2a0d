#include "cli/watch/bridge/synchronizer.hpp"

#include <algorithm>
#include <csignal>
#include <stdexcept>
#include <utility>

#include <unistd.h>

#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"
#include "cli/watch/bridge/outbox.hpp"
#include "cli/watch/bridge/pull.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

constexpr Clock::Length synchronizer_step = std::chrono::milliseconds(250);
constexpr Clock::Length pull_pause_min = std::chrono::seconds(1);
constexpr Clock::Length pull_pause_max = std::chrono::seconds(8);
constexpr int pull_pause_factor = 20;
// A mirror is unreadable 30 seconds after a pull.
constexpr Clock::Length long_pull_rest_max = std::chrono::seconds(15);
// While the survey rests, only the counts and the oldest jobs can change, and commands ask for
// their own pull. The sum of these two must be well below the life of a mirror.
constexpr Clock::Length resting_pull_pause = std::chrono::seconds(17);
constexpr Clock::Length yielding_max = std::chrono::seconds(3);
// A large source is counted less often, but within a minute.
constexpr std::int64_t jobs_per_skip = 5'000;
constexpr std::int64_t skipped_pulls_max = 2;
constexpr Clock::Length backlog_life = std::chrono::seconds(1);
// A migration's lock can fail a read or two, which must not show the watcher as stopped.
constexpr Clock::Length brief_failure_max = std::chrono::seconds(5);

// A long pull is followed by a rest, also if it failed: the queue's server may be overloaded.
Clock::Time next_pull(Clock::Time started) {
  const Clock::Length length = BootClock::now() - started;
  return started + std::max(std::clamp<Clock::Length>(pull_pause_factor * length, pull_pause_min,
                                                      pull_pause_max),
                            length + std::min(2 * length, long_pull_rest_max));
}

}  // namespace

Synchronizer::Synchronizer(ConnectionOptions queue, ConnectionOptions control,
                           const std::vector<Source>& sources, Participant self, Findings& findings)
    : self_(std::move(self)),
      findings_(findings),
      queue_(std::move(queue)),
      control_(std::move(control)),
      sharing_(self_, sources, findings_, queue_, control_) {
  for (const Source& source : sources) kinds_.emplace_back(source);
}

Synchronizer::~Synchronizer() {
  thread_.reset();
  // A stop must not wait for a database that does not respond, least of all once for each kind.
  for (Tracked& kind : kinds_) {
    if (!kind.is_unreachable && !kind.is_detached && !sharing_.announce_stop(kind.source.kind))
      break;
  }
}

bool Synchronizer::has_unmirrored_jobs() const {
  return std::any_of(kinds_.begin(), kinds_.end(),
                     [](const Tracked& kind) { return kind.has_unmirrored_jobs.load(); });
}

bool Synchronizer::is_detached(const std::string& kind) const {
  return std::any_of(kinds_.begin(), kinds_.end(), [&](const Tracked& each) {
    return each.source.kind == kind && each.is_detached;
  });
}

Result Synchronizer::control(const char* statement, const std::vector<Parameter>& parameters) {
  return control_.query(statement, parameters, control_call_limit);
}

void Synchronizer::start(std::function<void()> maintain) {
  for (Tracked& kind : kinds_) {
    try {
      synchronize_if_due(kind);
    } catch (const StoreError& error) {
      if (error.sqlstate().empty() || error.code() == StoreCode::denied) throw;
      report_failure(kind, error);
    }
  }
  // The thread blocks all signals, which the command handles.
  sigset_t all, previous;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &previous);
  thread_ = std::make_unique<Heartbeat>(boot_clock(), BootClock::now(), synchronizer_step,
                                        [this, maintain = std::move(maintain)](Clock::Time) {
                                          maintain();
                                          step();
                                          return Heartbeat::Went::well;
                                        });
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
}

// One statement for all kinds. If it fails, each kind repeats and reports that.
bool Synchronizer::may_have_requests() noexcept {
  try {
    return control("SELECT FROM ql3_watch.requests WHERE NOT served LIMIT 1", {}).rows() > 0;
  } catch (const std::exception&) {
    return true;
  }
}

bool Synchronizer::is_resting(const Tracked& kind) {
  const Findings::Summary found = findings_.summary(kind.source.kind);
  return found.is_resting() && found.version == kind.pulled_version &&
         found.census.version == kind.pulled_census && found.failures.empty() &&
         kind.failure.empty();
}

bool Synchronizer::is_due(const Tracked& kind) {
  const Clock::Time now = BootClock::now();
  return now >= kind.due &&
         (now >= std::min(kind.resting_due, kind.resting_pull_due) || !is_resting(kind));
}

void Synchronizer::share_results() {
  std::vector<std::string> readable;
  for (const Tracked& kind : kinds_) {
    if (kind.failure.empty()) readable.push_back(kind.source.kind);
  }
  sharing_.exchange_if_due(readable);
}

void Synchronizer::step() noexcept {
  const Clock::Time began = BootClock::now();
  bool is_requested = may_have_requests();
  const std::set<std::string> settled = is_requested ? std::set<std::string>() : settled_kinds();
  Clock::Time shared;
  for (Tracked& kind : kinds_) {
    try {
      // The pulls of many kinds must neither let the reports expire, nor keep a command waiting.
      if (BootClock::now() >= shared + synchronizer_step) {
        share_results();
        if (!is_requested && &kind != &kinds_.front()) is_requested = may_have_requests();
        shared = BootClock::now();
      }
      if (!is_requested && settled.contains(kind.source.kind)) {
        kind.due = began + pull_pause_min;
        kind.resting_due = next_exchange(began);
        update_mirror(kind, true);
      } else if (is_requested || is_due(kind)) {
        synchronize_if_due(kind);
      }
    } catch (const std::exception& error) {
      const auto* const store = dynamic_cast<const StoreError*>(&error);
      kind.is_unreachable = store != nullptr && store->sqlstate().empty();
      report_failure(kind, error);
    }
  }
}

void Synchronizer::synchronize_if_due(Tracked& kind) {
  const Source& source = kind.source;
  const Result requests = control(
      "SELECT pg_catalog.array_agg(request), pg_catalog.array_agg(id) FROM ql3_watch.requests"
      " WHERE kind = $1 AND NOT served",
      {source.kind});
  const bool is_requested = !requests.is_null(0, 0);
  const Clock::Time started = BootClock::now();
  if (!is_requested && !is_due(kind)) return;

  // Requeueing a parked job also releases it, and that must arrive before the verdict.
  const Parameter verdicts = take_verdicts(control_, source, std::nullopt, self_.name);
  std::string holds;
  kind.due = started + pull_pause_min;
  kind.resting_due = next_exchange(started);
  try {
    holds = exchange_holds(kind);
  } catch (const StoreError&) {
    finish_verdicts(control_, source, verdicts, std::nullopt);
    throw;
  }
  const auto call = [&](const std::string& query) {
    return queue_.call(source, query).optional_text(0, 0);
  };
  send_verdicts(control_, call, source, verdicts);
  if (is_requested) {
    sharing_.exchange(source.kind, std::string(requests.text(0, 1)));
    pull(kind);
  } else {
    sharing_.exchange_if_due({source.kind});
    // A parked job must be mirrored, even if it is healthy.
    update_mirror(kind, holds == "{}");
  }
  repeat_holds(source, holds);
  control(R"(
      WITH served AS (
        UPDATE ql3_watch.requests SET served = true WHERE kind = $1 AND request = ANY ($2)
      ), expired AS (
        DELETE FROM ql3_watch.requests
         WHERE kind = $1 AND served AND made_at < pg_catalog.now() - interval '5 min')
      SELECT 1)",
          {source.kind, requests.optional_text(0, 0)});

  kind.is_unreachable = false;
  if (!std::exchange(kind.failure, {}).empty()) {
    log::info("{}: the queue is readable again", source.kind);
    log::forget_repeats();
    sharing_.set_readable(source.kind, true);
  }
}

void Synchronizer::update_mirror(Tracked& kind, bool may_renew) {
  if (may_renew && is_resting(kind)) renew_mirror(kind);
  const Clock::Time now = BootClock::now();
  if (now < kind.resting_pull_due && is_resting(kind)) return;
  // During a mass requeue, a pull would copy thousands of jobs that are about to leave.
  const bool yields = now < findings_.backlog_seen() + backlog_life &&
                      findings_.summary(kind.source.kind).failures.empty() &&
                      kind.failure.empty() && now < kind.resting_pull_due + yielding_max;
  if (!yields) pull(kind);
}

// Takes the place of a pull while the survey rests.
void Synchronizer::renew_mirror(Tracked& kind) {
  const Findings::Census census = findings_.summary(kind.source.kind).census;
  if (census.version != kind.pulled_census) return;
  const Clock::Time now = BootClock::now();
  if (census.begun + resting_pull_pause > kind.resting_pull_due) {
    // The surveys before and after the last pull found the same jobs. Its count must agree.
    if (extend_mirror(kind, census.begun, std::to_string(census.jobs))) kind.skipped_pulls = 0;
  } else if (now >= kind.resting_pull_due &&
             kind.skipped_pulls < std::min(census.jobs / jobs_per_skip, skipped_pulls_max)) {
    // The pulse shows that all jobs are still healthy, so only their count ages.
    if (extend_mirror(kind, now, std::nullopt)) ++kind.skipped_pulls;
  }
}

// Returns false if the last pull found a job that needs a check, or another number than `jobs`.
bool Synchronizer::extend_mirror(Tracked& kind, Clock::Time from, const Parameter& jobs) {
  const Milliseconds age = std::chrono::ceil<Milliseconds>(BootClock::now() - from);
  const Result renewed = control(R"(
      WITH renewed AS (
        UPDATE ql3_watch.pulls SET pulled_at = pg_catalog.now() - $2::bigint * interval '1 ms'
         WHERE kind = $1 AND error IS NULL AND (unmirrored = $3) IS NOT FALSE
           AND NOT EXISTS (SELECT FROM ql3_watch.jobs WHERE kind = $1) RETURNING 1)
      SELECT FROM renewed)",
                                 {kind.source.kind, std::to_string(age.count()), jobs});
  if (renewed.rows() == 0) return false;
  kind.resting_pull_due = from + resting_pull_pause;
  return true;
}

void Synchronizer::pull(Tracked& kind) {
  const Findings::Summary found = findings_.summary(kind.source.kind);
  // The mirror would look healthy, although no death is noticed.
  if (!found.failures.empty()) throw std::runtime_error(found.failures.begin()->second);
  const PullOptions options{found.has_claimed && !found.is_surveyed,
                            !self_.publishes && sharing_.is_checked_elsewhere(kind.source.kind),
                            [this] { share_results(); }};
  const Clock::Time started = BootClock::now();
  try {
    kind.has_unmirrored_jobs = pull_jobs(control_, queue_, kind.source, options) > 0;
  } catch (const StoreError& error) {
    if (error.code() == StoreCode::cancelled) {
      kind.source.note_timeout();
      kind.due = next_pull(started);
    }
    throw;
  }
  kind.due = next_pull(started);
  kind.skipped_pulls = 0;
  kind.pulled_version = found.version;
  kind.pulled_census = found.census.version;
  kind.resting_pull_due = started + resting_pull_pause;
}

// Only a start checks whether the login may work for the new owner.
void Synchronizer::exit_if_owner_changed(const Tracked& kind) {
  try {
    const Result changed = queue_.call({}, Scope(kind.source).new_owner_query());
    if (changed.rows() == 0) return;
    log::error(
        R"({}: {} now belongs to role "{}"; start ql3 watch again, as a member of that role)",
        kind.source.kind, changed.text(0, 0), changed.text(0, 1));
    _exit(not_ready);
  } catch (const StoreError& error) {
    log::write(log::Rank::debug, error.what());
  }
}

void Synchronizer::report_failure(Tracked& kind, const std::exception& cause) {
  const std::string reason = failure_reason(cause);
  const auto* const store = dynamic_cast<const StoreError*>(&cause);
  const bool is_of_control = store != nullptr && store->names_origin();
  kind.due = std::max(kind.due, BootClock::now() + pull_pause_min);
  if (kind.failure.empty()) kind.failing_since = BootClock::now();
  const bool is_brief = BootClock::now() < kind.failing_since + brief_failure_max;
  sharing_.set_readable(kind.source.kind, is_brief);
  if (std::exchange(kind.failure, reason) != reason) {
    log::error("{}: {}{}", kind.source.kind,
               is_of_control ? "" : "cannot read the queue: ", reason);
  }
  if (self_.publishes && !is_brief && BootClock::now() >= kind.next_diagnosis) {
    kind.next_diagnosis = BootClock::now() + brief_failure_max;
    if (is_of_control) publish_fault(queue_, kind.source, self_.name, reason);
    if (!is_of_control && !kind.is_unreachable) {
      exit_if_owner_changed(kind);
      publish_fault(queue_, kind.source, self_.name, reason, Fault::read);
    }
  }
  try {
    control(R"(
        WITH noted AS (
          INSERT INTO ql3_watch.pulls (kind, error) VALUES ($1, $2)
              ON CONFLICT (kind) DO UPDATE SET error = $2, unmirrored = 0, left_out = 0)
        SELECT 1)",
            {kind.source.kind, reason});
  } catch (const StoreError& error) {
    // The supervisor reports this outage, and the mirror expires by itself.
    log::write(log::Rank::debug, error.what());
  }
}

}  // namespace ql3::cli::watch
