#include "pg/operate/job_state.hpp"

#include <algorithm>

#include "core/lock_conflict.hpp"
#include "core/next_owner.hpp"
#include "pg/recovery/claim_end.hpp"
#include "pg/recovery/discards.hpp"
#include "pg/recovery/history.hpp"
#include "pg/recovery/last_check.hpp"
#include "pg/server/long_text.hpp"

namespace ql3::pg {

namespace {

// How long a probe's "running" stays current: after the check without a supervisor, after the next is due with one.
constexpr std::int64_t unsupervised_check_life = 20 * one_second;
constexpr std::int64_t overdue_check_life = 60 * one_second;

constinit statement select_running_supervisor{"SELECT 1 FROM ql3.supervisors WHERE kind = $1 AND running LIMIT 1",
                                              TEXTOID};

constinit statement select_worker_check{
    "SELECT state, reason, checked_at, fresh, alive_after, alive_before, worker FROM ql3.workers"
    " WHERE kind = $1 AND worker = $2",
    TEXTOID, TEXTOID};

constinit statement select_worker_checks{
    "SELECT state, reason, checked_at, fresh, alive_after, alive_before, worker FROM ql3.workers"
    " WHERE kind = $1 ORDER BY worker",
    TEXTOID};

checked_worker keep_checked_worker(const rows& found, int at) {
  job_check check{job_state::unknown, keep_text(found.text(at, 2)), found.maybe_time(at, 3), found.boolean(at, 4)};
  if (found.text(at, 1) == "alive") check.result = job_state::alive;
  if (found.text(at, 1) == "dead") check.result = job_state::dead;
  return {keep_text(found.text(at, 7)), check, found.maybe_time(at, 5), found.maybe_time(at, 6)};
}

job_check check_from_note(std::string_view note, instant at) {
  job_state const result = says_running(note) ? job_state::alive : job_state::unknown;
  for (std::string_view const prefix : {"running: ", "unknown: "})
    if (note.starts_with(prefix)) note.remove_prefix(prefix.size());
  return {result, note, at, false};
}

// Most retries are described by their note, which saves two statements for each job.
bool needs_history(const locked_control& control) {
  if (control.control.st != state::retry) return true;
  if (says_running(control.detail.value_or(""))) return false;
  return control.detail == lock_conflict_note || ended_with_verdict(control);
}

job_check check_from_history(const locked_control& control, const incident_history& history, instant clock) {
  const auto& [last, handover] = history;
  job_check check;
  if (last) {
    check = check_from_note(last->note, last->at);
    if (last->found_dead) check.result = job_state::dead;
    check.was_just_applied = last->was_applied && clock < later(last->at, one_minute);
  }
  if (!handover) return check;
  bool const is_overdue = clock >= later(handover->since, handover_patience);
  if (last && !is_overdue) return check;
  long_text reason;
  reason << "the worker is on another host, and the supervisor of " << handover->host << " has not checked the job ";
  if (!is_overdue) return {job_state::unchecked, keep_text((reason << "yet").view()), {}, false};
  reason << "for at least " << handover_patience / one_minute << " minutes";
  job_check overdue{job_state::unknown, keep_text(reason.view()), check.at};
  overdue.handed_over_at = control.observed_at;
  return overdue;
}

// This saves a statement for most jobs.
bool may_have_discards(const locked_control& control, const facts& now) {
  if (control.control.st == state::resolved || control.control.st == state::manual) return false;
  if (control.control.st != state::retry || has_discards_note(control)) return true;
  bool const may_be_handover = control.owner && !says_running(control.detail.value_or(""));
  return may_be_handover || !control.is_incident_of(now);
}

// Replaces the check of a job whose claims are all discarded.
void apply_discards(const locked_control& control, job_check& check) {
  std::optional<discard_series> const series = read_discard_series(control);
  if (!series) return;
  long_text reason;
  if (series->hides_death) {
    reason << "every verdict is discarded, because " << series->column
           << " changes during each check; the source must keep that column constant for an attempt";
    check = {job_state::unknown, keep_text(reason.view()), series->last_at, true};
  } else if (check.result == job_state::unchecked) {
    check.reason = keep_text((reason << series->column << " has changed during each of its last checks").view());
  }
}

// When the job is next looked at. A repeated handover keeps its next_claim_at, which can be long ago.
instant next_look(const locked_control& control) {
  if (control.control.st != state::retry) return control.observed_at;
  return control.owner ? later(control.reservation_end(), -next_owner_time) : control.control.next_claim_at;
}

job_check decisive_check(const job_check& surveyed, const job_check& claimed) {
  // A supervisor that cannot see a worker does not contradict one that can.
  if (claimed.fresh && claimed.result == job_state::alive && surveyed.result == job_state::unknown) return claimed;
  return surveyed.fresh || surveyed.at > std::max(claimed.at, claimed.handed_over_at) ? surveyed : claimed;
}

}  // namespace

bool is_supervised(std::string_view kind) { return !select_running_supervisor.run(params().text(kind)).empty(); }

void job_classifier::preload_workers() {
  rows const found = select_worker_checks.run(params().text(kind_));
  auto const count = static_cast<std::size_t>(found.size());
  auto* const workers = call([&] { return static_cast<checked_worker*>(palloc(count * sizeof(checked_worker))); });
  for (int at = 0; at < found.size(); ++at) new (workers + at) checked_worker(keep_checked_worker(found, at));
  preloaded_ = std::span(workers, count);
}

void job_classifier::load_worker(std::string_view worker) {
  worker_ = {worker};
  if (preloaded_) {
    auto const precedes = [](const checked_worker& each, std::string_view name) { return each.name < name; };
    auto const found = std::lower_bound(preloaded_->begin(), preloaded_->end(), worker, precedes);
    if (found != preloaded_->end() && found->name == worker) worker_ = *found;
    return;
  }
  rows const found = select_worker_check.run(params().text(kind_).text(worker));
  if (!found.empty()) worker_ = keep_checked_worker(found, 0);
}

job_check job_classifier::surveyed_check(const listed_job& job) {
  if (job.worker != worker_.name) load_worker(job.worker);
  job_check check = worker_.check;
  // A job that began after the check may belong to a new worker with the same name.
  bool const began_later = job.started_at.value_or(job.row.lost_at) > check.at;
  if (began_later && (!check.fresh || check.result == job_state::dead)) return {};
  if (check.result != job_state::alive || (!worker_.alive_after && !worker_.alive_before)) return check;
  if (job.started_at > worker_.alive_after && (!worker_.alive_before || job.started_at < worker_.alive_before))
    check.reason = "the worker is running";
  else if (began_later) return {};
  else check.result = job_state::unknown;
  return check;
}

job_check job_classifier::claimed_check(const locked_control& control) const {
  bool const reads_history = needs_history(control);
  incident_history const history = reads_history ? read_incident_history(control) : incident_history{};
  job_check check = reads_history
                        ? check_from_history(control, history, clock_)
                        : check_from_note(control.detail.value_or("the probe gave no reason"), control.observed_at);
  if (!check.at) return check;
  // The other hosts keep handing over the jobs of a lost one, which must not keep its "running" current.
  bool const awaits_host = history.unanswered && check.result == job_state::alive;
  instant const due = awaits_host ? history.unanswered->since : next_look(control);
  check.fresh = clock_ < (supervised_ ? later(due, overdue_check_life) : later(*check.at, unsupervised_check_life));
  return check;
}

job_status job_classifier::classify(const listed_job& job, const std::optional<locked_control>& control) {
  job_check check = surveyed_check(job);
  bool const was_released = !check.fresh && control && control->control.st == state::available;
  bool const is_alive = check.fresh && check.result == job_state::alive;
  if (!is_alive && control && control->is_incident_of(job.row) && !has_discards_note(*control)) {
    job_check const claimed = claimed_check(*control);
    check = decisive_check(check, claimed);
    check.was_just_applied = claimed.was_just_applied;
    // A survey tells why the worker is dead, but not why the job has not been requeued.
    if (check.result == job_state::dead && control->ended_result == to_text(concluded_as::failed))
      check.reason = claimed.reason;
  }
  if (!is_alive && control && may_have_discards(*control, job.row)) apply_discards(*control, check);
  job_status status{check.result, check.reason, check, control ? control->control.version : 0};
  if (control && control->control.st == state::manual) {
    status.shown = job_state::parked;
    status.reason = control->detail.value_or("no reason was recorded");
  } else if (check.result == job_state::alive && !check.fresh) {
    status.shown = job_state::unchecked;
    status.reason = "the worker was alive at the last check, which is out of date";
  } else if (check.result == job_state::unknown && was_released) {
    status.shown = job_state::unchecked;
    status.reason = "the job was released and waits for its next check";
  }
  return status;
}

job_status job_classifier::classify_quickly(const listed_job& job, const control_filter& controls) {
  job_status const surveyed = classify(job, std::nullopt);
  bool const may_differ =
      surveyed.shown == job_state::alive ? controls.may_be_parked(job.row.id) : controls.may_exist(job.row.id);
  return may_differ ? classify(job) : surveyed;
}

std::string_view attempt_key(const listed_job& job, const job_status& status) {
  request_bytes bytes;
  bytes.add(job.row.id).add(job.row.run_id).add(job.row.status).add(job.row.lost_at).add(job.worker);
  unsigned char digest[digest_size];
  bytes.add(std::int64_t{status.shown == job_state::parked}).digest(digest);
  char hex[16];
  call([&] { hex_encode(reinterpret_cast<const char*>(digest), sizeof hex / 2, hex); });
  return keep_text(std::string_view(hex, sizeof hex));
}

}  // namespace ql3::pg
