#include "pg/oncall/job_state.hpp"

#include <algorithm>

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

// A claim that expired, or was parked for expiring too often, checked nothing.
constinit statement select_last_check{
    "SELECT coalesce(note, evidence ->> 'summary', verdict, disposition), verdict, judged_at FROM ql3.judgements"
    " WHERE kind = $1 AND id = $2 AND run_id = $3 AND lost_at = $4 AND result <> 'expired'"
    "   AND (disposition, result) <> ('manual', 'parked') ORDER BY judgement_id DESC LIMIT 1",
    TEXTOID, TEXTOID, TEXTOID, TIMESTAMPTZOID};

job_check check_from_note(std::string_view note, instant at) {
  job_state const result = says_running(note) ? job_state::alive : job_state::unknown;
  for (std::string_view const prefix : {"running: ", "unknown: "})
    if (note.starts_with(prefix)) note.remove_prefix(prefix.size());
  return {result, note, at, false};
}

const job_check& decisive_check(const job_check& surveyed, const job_check& claimed) {
  // A supervisor that cannot see a worker does not contradict one that can.
  if (claimed.fresh && claimed.result == job_state::alive && surveyed.result == job_state::unknown) return claimed;
  return surveyed.fresh || surveyed.at > claimed.at ? surveyed : claimed;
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
  job_check check;
  instant due = control.observed_at;
  if (control.control.st == state::retry) {
    check = check_from_note(control.detail.value_or("the probe gave no reason"), control.observed_at);
    due = control.control.next_claim_at;
  } else {
    rows const found =
        select_last_check.run(params().text(kind_).text(control.id).text(control.run_id).time(control.lost_at));
    if (found.empty()) return check;
    check = check_from_note(keep_text(found.text(0, 1)), found.time(0, 3));
    if (found.maybe_text(0, 2) == "not_running") check.result = job_state::dead;
  }
  check.fresh = clock_ < (supervised_ ? later(due, overdue_check_life) : later(*check.at, unsupervised_check_life));
  return check;
}

job_status job_classifier::classify(const listed_job& job, const std::optional<locked_control>& control) {
  job_check check = surveyed_check(job);
  bool const was_released = !check.fresh && control && control->control.st == state::available;
  bool const is_alive = check.fresh && check.result == job_state::alive;
  if (!is_alive && control && control->is_incident_of(job.row)) check = decisive_check(check, claimed_check(*control));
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
