#include "pg/recovery/page_conclusions.hpp"

#include <algorithm>

#include "core/lock_conflict.hpp"
#include "pg/dispatch/judge.hpp"
#include "pg/recovery/call_budget.hpp"
#include "pg/recovery/last_check.hpp"
#include "pg/recovery/lock_turns.hpp"

namespace ql3::pg {

namespace {

// One transition that times out is slow by itself. Two suggest that every transition of the kind is.
constexpr int timeouts_max = 2;

// The order in which the jobs of a batch run, so that none keeps the others from being recovered.
enum class turn : unsigned char {
  // It met a lock in its previous claim. A row that workers keep busy, such as a counter, can only be had by waiting.
  waiting,
  regular,
  // It has failed before, and may use up the time of the call again.
  last,
};

// How a run of transitions ended. Unless it is `kept`, one job is the cause, and the others have not run.
enum class run_result : unsigned char { kept, declined, locked, timed_out, misused, failed };

struct run_report {
  run_result result;
  std::optional<std::string_view> note = {};
};

// Why a transition has not run.
struct obstacle {
  concluded_as how = concluded_as::postponed;
  std::string_view note = "not concluded: other jobs used up the time of the call";
};

struct held_job {
  std::size_t step;  // in key order
  const locked_control* row;
  instant clock;
  const source* from;  // nullptr if the kind is not attached
  turn when;
  obstacle why;
  std::optional<instant> waited_at = {};  // see last_vain_wait()
  std::optional<instant> check_at = {};   // of a dispatch whose verdict came too early
  bool is_asked_to_wait = false;          // by its transition
};
using held_jobs = bounded<held_job*>;

std::string_view reason(const char* code, const char* message, std::string_view advice = {}) {
  message_text<512> text;
  text << code << ": " << std::string_view(message == nullptr ? "" : message) << advice;
  return keep_text(text.view());
}

// The rest of the lease is for the other jobs of a supervisor that settles them one by one.
instant middle_of_lease(const locked_control& claim) {
  instant const start = claim.claimed_at.value_or(claim.control.expires_at);
  return start / 2 + claim.control.expires_at / 2;
}

class page_conclusions {
 public:
  page_conclusions(session& in, const page_request& asked)
      : in_(in), asked_(asked), history_(static_cast<int>(asked.page.names.size())) {}

  bounded<std::string_view> run(const bounded<fenced_claim>& founds) {
    words_.resize(founds.size());
    collect_jobs(founds);
    choose_waiting_jobs();
    // ql3_conclude_page keeps the claims, so its caller repeats it for the jobs that met a lock. It waits as soon as
    // there is nothing else to do.
    if (!ends_every_claim() && jobs_.size() == 1) jobs_[0].when = turn::waiting;
    for (turn const each : {turn::waiting, turn::regular, turn::last}) take_turn(each);
    if (!ends_every_claim() && jobs_.size() > 1 && !budget_.has_changed_rows()) {
      for (held_job& job : jobs_)
        if (job.why.note == lock_conflict_note) job.when = turn::waiting;
      take_turn(turn::waiting);
    }
    for (const held_job& job : jobs_) {
      if (has_ended(job)) continue;
      if (ends_every_claim()) end(job, *job.row, listing::same, job.why.how, job.why.note);
      else words_[job.step] = to_text(job.why.how);
    }
    history_.write();
    return words_;
  }

 private:
  bool ends_every_claim() const noexcept { return asked_.unconcluded == unconcluded_claims::end_as_retries; }
  bool has_ended(const held_job& job) const { return !words_[job.step].empty(); }
  std::size_t position(const held_job& of) const { return static_cast<std::size_t>(asked_.page.by_key[of.step]); }
  const job_request& request(const held_job& of) const { return asked_.jobs[position(of)]; }
  const claim_name& name(const held_job& of) const { return asked_.page.names[position(of)]; }

  void collect_jobs(const bounded<fenced_claim>& founds) {
    each_kind(founds, [&](const bounded<const locked_control*>& claims, const bounded<std::size_t>& steps) {
      const source* const from = sources_.of(claims[0]->kind);
      // A job in its first claim has no history to read.
      std::optional<std::int64_t> const first = next_version(0, from ? from->version_floor : 0, live_timeline());
      for (std::size_t at = 0; at < claims.size(); ++at) {
        const locked_control& row = *claims[at];
        turn const when = row.control.failure_count > 0 ? turn::last : turn::regular;
        jobs_.push_back({steps[at], &row, founds[steps[at]].clock, from, when, {}});
        if (ends_every_claim() && row.control.version != first) jobs_.back().waited_at = last_vain_wait(row);
      }
    });
  }

  void choose_waiting_jobs() {
    if (std::none_of(jobs_.begin(), jobs_.end(), [](const held_job& job) { return job.waited_at.has_value(); })) return;
    std::optional<instant> const earliest = turn_to_wait(*jobs_[0].row);
    if (!earliest) return budget_.forbid_waiting();
    for (held_job& job : jobs_)
      if (job.waited_at && job.waited_at <= earliest) job.when = turn::waiting;
  }

  // The turn also passes if it came too late for a wait. Otherwise the last job of a slow batch would keep it.
  void use_up_wait(held_job& job) {
    if (std::exchange(has_waited_in_vain_, true)) return;
    job.waited_at = clock_now();
    budget_.forbid_waiting();
  }

  held_jobs jobs_of(turn which) {
    held_jobs jobs;
    for (held_job& job : jobs_)
      if (job.when == which && !has_ended(job) && job.why.how == concluded_as::postponed) jobs.push_back(&job);
    if (which == turn::last)
      std::stable_sort(jobs.begin(), jobs.end(), [](const held_job* a, const held_job* b) {
        return a->row->control.failure_count < b->row->control.failure_count;
      });
    // A row that stays locked for hours would take the whole wait in every call. Each claim raises the version, so the
    // jobs take turns.
    if (which == turn::waiting && !jobs.empty()) {
      auto const claims = static_cast<std::size_t>(jobs[0]->row->control.version - 1);
      std::rotate(jobs.begin(), jobs.begin() + static_cast<std::ptrdiff_t>(claims % jobs.size()), jobs.end());
    }
    return jobs;
  }

  void take_turn(turn which) {
    held_jobs rest = jobs_of(which);
    while (!rest.empty()) {
      held_jobs same_kind;
      held_jobs others;
      for (held_job* job : rest) (job->row->kind == rest[0]->row->kind ? same_kind : others).push_back(job);
      if (std::optional<obstacle> const why = conclude_kind(same_kind)) block_kind(*same_kind[0], *why);
      rest = others;
    }
  }

  void block_kind(const held_job& of, const obstacle& why) {
    for (held_job& job : jobs_)
      if (job.row->kind == of.row->kind && job.why.note != lock_conflict_note) job.why = why;
  }

  // Returns why no further job of the kind can be concluded.
  std::optional<obstacle> conclude_kind(const held_jobs& all) {
    const source* const from = all[0]->from;
    if (from == nullptr) return obstacle{concluded_as::no_transition, "not concluded: no source is attached"};
    if (from->paused) return obstacle{concluded_as::paused, "not concluded: the kind is paused"};
    changes_row_.reset();
    if (from->kind != dispatch_kind) {
      if (!from->transition_name)
        return obstacle{concluded_as::no_transition, "not concluded: the source has no transition"};
      try {
        changes_row_.emplace(in_, *from, asked_.comes_first);
      } catch (const error& refused) {
        warn_blind(*from, blind(refused.sqlstate(), refused.message()));
        return obstacle{concluded_as::unreadable, reason(refused.sqlstate(), refused.message())};
      }
    }
    bounded<listing> const listed = look(all);
    if (listed[0] == listing::unknown)
      return obstacle{concluded_as::unreadable, "not concluded: the source cannot be read"};
    held_jobs same;
    for (std::size_t at = 0; at < all.size(); ++at) {
      if (is_over(listed[at])) end(*all[at], *all[at]->row, listed[at], concluded_as::stale);
      else same.push_back(all[at]);
    }
    std::uint64_t const calls = session::calls();
    held_jobs const applied = run_transitions(same);
    finish(applied, session::calls() != calls);
    if (ends_every_claim() || !is_slow(*from)) return std::nullopt;
    return obstacle{concluded_as::unreadable, "not concluded: the transition is slow"};
  }

  static bounded<listing> look(const held_jobs& of) {
    bounded<const locked_control*> rows;
    for (const held_job* job : of) rows.push_back(job->row);
    bounded<listing> listed;
    listings_of(rows, of[0]->from, listed);
    return listed;
  }

  bool is_slow(const source& from) const {
    return std::count(timeouts_.begin(), timeouts_.end(), &from) >= timeouts_max;
  }

  // Runs the jobs in groups, each of which is kept or rolled back as a whole. If one job spoils its group, the jobs
  // before it run again. Returns the jobs whose changes were kept.
  held_jobs run_transitions(held_jobs rest) {
    held_jobs applied;
    std::size_t size = rest.size();
    while (!rest.empty() && !budget_.is_used_up() && !is_slow(*rest[0]->from)) {
      transition_limits const limits = limits_for(*rest[0]);
      if (limits.total_lock_wait_ms > 0 || !changes_row_) size = 1;
      size = std::min(size, rest.size());
      instant const began = clock_now();
      run_report const report = run_group({rest.data(), size}, limits);
      std::size_t const accepted = changes_row_ ? changes_row_->accepted() : 1;
      if (report.result == run_result::kept) {
        budget_.note_change(limits);
        auto const kept_end = rest.begin() + static_cast<std::ptrdiff_t>(accepted);
        applied.insert(applied.end(), rest.begin(), kept_end);
        rest.erase(rest.begin(), kept_end);
        size = rest.size();
        continue;
      }
      budget_.note_no_change(limits, began);
      // Where the check after the group has failed, the last job may not be the cause.
      if (accepted == size && size > 1) {
        size /= 2;
        continue;
      }
      std::size_t const cause = std::min(accepted, size - 1);
      record(*rest[cause], report);
      rest.erase(rest.begin() + static_cast<std::ptrdiff_t>(cause));
      size = cause > 0 ? cause : rest.size();
    }
    return applied;
  }

  transition_limits limits_for(const held_job& job) const {
    if (job.when != turn::waiting) return budget_.without_waiting();
    return budget_.waiting(ends_every_claim() ? middle_of_lease(*job.row) : instant_max);
  }

  run_report run_group(std::span<held_job* const> group, const transition_limits& limits) {
    run_report report{};
    try {
      bool const is_kept = changes_row_ ? call_transition(group, limits) : judge_attempt_of(*group[0], limits);
      return {is_kept ? run_result::kept : run_result::declined};
    } catch (const pg_error& raised) {
      if (must_pass(raised.data)) throw;
      report = report_of(unpack_sql_state(raised.data->sqlerrcode), raised.data->message);
    } catch (const error& refused) {
      report = report_of(refused.sqlstate(), refused.message());
      if (report.result == run_result::misused && !ends_every_claim()) throw;
      if (std::string_view(refused.sqlstate()) == sqlstate::query_canceled) report.result = run_result::timed_out;
    }
    in_.pin();
    return report;
  }

  run_report report_of(const char* code, const char* message) const {
    // These say nothing about the job: another transaction has a row that the transition wants.
    for (std::string_view const conflict : {"55P03", "40P01", "40001"})
      if (code == conflict) return {run_result::locked};
    // Outside a transaction block, the same transition would have run.
    if (!asked_.comes_first && std::string_view(code) == sqlstate::active_sql_transaction)
      return {run_result::misused, reason(code, message, "; call ql3 outside a transaction block")};
    return {run_result::failed, reason(code, message)};
  }

  bool call_transition(std::span<held_job* const> group, const transition_limits& limits) {
    bounded<judged_incident> incidents;
    for (const held_job* job : group)
      incidents.push_back(
          {job->row->id, job->row->run_id, job->row->lost_at, request(*job).verdict, request(*job).evidence.whole});
    std::uint64_t const calls = session::calls();
    return changes_row_->run({incidents.data(), incidents.size()}, limits, [&] {
      if (session::calls() == calls) return;
      for (const held_job* job : group) (void)still_held(name(*job));
    });
  }

  bool judge_attempt_of(held_job& job, const transition_limits& limits) {
    dispatch_judgement judged;
    keep_if([&] {
      int const level = NewGUCNestLevel();
      call([&] { set_local("lock_timeout", psprintf("%d", limits.lock_wait_ms), GUC_ACTION_SAVE); });
      judged = judge_dispatch(job.row->id, request(job).verdict, request(job).evidence.text, job.row->observed_at);
      call([&] { AtEOXact_GUC(true, level); });
      return true;
    });
    // Even a verdict that is not applied has locked the item.
    budget_.note_change(limits);
    job.check_at = judged.postponed_until;
    return judged.is_applied;
  }

  // For the job that caused a run to be rolled back.
  void record(held_job& job, const run_report& report) {
    switch (report.result) {
      case run_result::kept: return;
      case run_result::declined:
        job.is_asked_to_wait = changes_row_ && changes_row_->asks_to_wait();
        return end(job, *job.row, listing::same, concluded_as::stale);
      case run_result::locked:
        budget_.note_lock_conflict();
        job.why.note = lock_conflict_note;
        if (ends_every_claim() && job.when == turn::waiting) use_up_wait(job);
        return;
      case run_result::misused:
        warn(sqlstate::active_sql_transaction, report.note.value_or(""),
             "No failure was counted. The job is retried, and fails again if the call is the same.");
        return end(job, *job.row, listing::same, concluded_as::misused, report.note);
      case run_result::timed_out:
        timeouts_.push_back(job.from);
        if (job.when != turn::last && timeouts_.size() == 1) budget_.extend();
        [[fallthrough]];
      case run_result::failed: return end(job, *job.row, listing::same, concluded_as::failed, report.note);
    }
  }

  // The rows as they are now, and what the source says of them after all transitions.
  void finish(const held_jobs& applied, bool may_have_changed) {
    if (applied.empty()) return;
    bounded<listing> const listed = look(applied);
    for (std::size_t at = 0; at < applied.size(); ++at) {
      const held_job& job = *applied[at];
      if (may_have_changed) end(job, still_held(name(job)), listed[at], concluded_as::applied);
      else end(job, *job.row, listed[at], concluded_as::applied);
    }
  }

  void end(const held_job& job, const locked_control& row, listing listed, concluded_as how,
           std::optional<std::string_view> note = {}) {
    const job_request& asked = request(job);
    conclusion result{asked.verdict, asked.evidence.kept, how, note, asked.delay, ends_every_claim(), asked.next_owner};
    if (job.is_asked_to_wait) postpone_transition(result);
    if (job.check_at) postpone_verdict(result, *job.check_at, job.clock);
    instant const waited_at = job.waited_at.value_or(instant_min);
    if (note == lock_conflict_note && result.evidence && waited_at != instant_min)
      result.evidence = with_wait_time(*result.evidence, waited_at);
    words_[job.step] = conclude_claim({&row, job.from, listed, job.clock}, result, asked.digest, history_);
  }

  session& in_;
  const page_request& asked_;
  page_sources sources_;
  judgement_page history_;
  bounded<held_job> jobs_;           // in key order
  bounded<std::string_view> words_;  // in key order; empty while the claim has no result
  call_budget budget_;
  bool has_waited_in_vain_ = false;
  bounded<const source*> timeouts_;        // the source of each transition that timed out
  std::optional<transition> changes_row_;  // of the kind in progress; absent for dispatches
};

}  // namespace

bounded<std::string_view> conclude_all(session& in, const page_request& asked, const bounded<fenced_claim>& claims) {
  return page_conclusions(in, asked).run(claims);
}

}  // namespace ql3::pg
