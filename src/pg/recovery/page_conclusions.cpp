#include "pg/recovery/page_conclusions.hpp"

#include <algorithm>

#include "core/lock_conflict.hpp"
#include "pg/dispatch/judge.hpp"
#include "pg/source/transition.hpp"

extern "C" {
#include "storage/proc.h"
}

namespace ql3::pg {

namespace {

// Targets whose transitions share a subtransaction. More of them would not fit the server's cache of subtransactions.
constexpr int batch_max = 32;
constexpr std::int64_t page_time = one_second;
// Lock waits are short, because rows changed for earlier jobs stay locked until the commit. After the first conflict
// they are shorter still, so that even a batch of nothing but locked rows is tried within page_time.
constexpr int short_lock_wait_ms = 20;
constexpr int minimal_lock_wait_ms = 1;

// Errors that say nothing about the target: somebody else has a row that the transition wants.
bool is_conflict(const ErrorData* raised) noexcept {
  return raised->sqlerrcode == ERRCODE_LOCK_NOT_AVAILABLE || raised->sqlerrcode == ERRCODE_T_R_DEADLOCK_DETECTED ||
         raised->sqlerrcode == ERRCODE_T_R_SERIALIZATION_FAILURE;
}

bool is_overdue(const error& refused) noexcept {
  return std::string_view(refused.sqlstate()) == sqlstate::query_canceled;
}

std::string_view reason(const char* code, const char* message) {
  message_text<512> text;
  text << code << ": " << std::string_view(message == nullptr ? "" : message);
  return keep_text(text.view());
}

// Why a transition has not run.
struct obstacle {
  concluded_as how = concluded_as::postponed;
  std::string_view note = "not concluded: other jobs used up the time of the call";
};

class page_conclusions {
 public:
  page_conclusions(session& in, const page_request& asked)
      : in_(in),
        asked_(asked),
        until_(later(clock_now(), page_time)),
        history_(static_cast<int>(asked.page.names.size())) {}

  bounded<std::string_view> run(const bounded<fenced_claim>& founds) {
    words_.resize(founds.size());
    obstacles_.resize(founds.size());
    // Jobs whose rows are locked are skipped, so that they do not delay the others. Only a call that has changed
    // nothing goes back to wait for one. A caller of ql3_settle may have more jobs for further calls, so it never
    // waits.
    if (founds.size() > 1 || ends_every_claim()) conclude_pending(founds);
    may_wait_ = !changed_any_ && !ends_every_claim();
    if (may_wait_) conclude_pending(founds);
    report_obstacles(founds);
    history_.write();
    return words_;
  }

 private:
  struct held_target {
    std::size_t step;  // in key order
    locked_control row;
    instant clock;
  };
  using targets = bounded<const held_target*>;

  bool ends_every_claim() const noexcept { return asked_.unconcluded == unconcluded_claims::end_as_retries; }
  bool is_pending(std::size_t step) const {
    return words_[step].empty() && obstacles_[step].how == concluded_as::postponed;
  }

  void conclude_pending(const bounded<fenced_claim>& founds) {
    each_kind(founds, [&](const bounded<const locked_control*>& claims, const bounded<std::size_t>& steps) {
      bounded<held_target> pending;
      for (std::size_t at = 0; at < claims.size(); ++at)
        if (is_pending(steps[at])) pending.push_back({steps[at], *claims[at], founds[steps[at]].clock});
      if (pending.empty()) return;
      if (std::optional<obstacle> const why = judge(pending))
        for (const held_target& each : pending) obstacles_[each.step] = *why;
    });
  }

  void report_obstacles(const bounded<fenced_claim>& founds) {
    each_kind(founds, [&](const bounded<const locked_control*>& claims, const bounded<std::size_t>& steps) {
      for (std::size_t at = 0; at < claims.size(); ++at) {
        std::size_t const step = steps[at];
        if (!words_[step].empty()) continue;
        const obstacle& why = obstacles_[step];
        words_[step] = to_text(why.how);
        if (!ends_every_claim()) continue;
        from_ = sources_.of(claims[at]->kind);
        end({step, *claims[at], founds[step].clock}, listing::same, why.how, why.note);
      }
    });
  }

  // One slow job times out twice, in its group and then alone. Where the caller cannot repeat the call, the other jobs
  // get that time back. More timeouts suggest that every transition is slow.
  bool make_up_for_timeout() {
    if (!ends_every_claim() || ++timeouts_ > 2) return false;
    until_ = later(clock_now(), page_time);
    return true;
  }

  // For a run of transitions for `jobs` jobs. Never longer than the lock timeout of the call.
  int lock_wait_ms(std::size_t jobs) const {
    std::int64_t wait = met_conflict_ ? minimal_lock_wait_ms : short_lock_wait_ms;
    if (may_wait_ && !changed_any_ && jobs == 1) wait = std::max(wait, (until_ - clock_now()) / 1000);
    return static_cast<int>(std::min<std::int64_t>(wait, LockTimeout));
  }

  // Whether to raise an error that the caller's transaction block caused. Without such a block, the transition did.
  bool is_callers(const error& refused) const noexcept {
    return !ends_every_claim() && !asked_.comes_first &&
           std::string_view(refused.sqlstate()) == sqlstate::active_sql_transaction;
  }

  std::size_t position(const held_target& of) const { return static_cast<std::size_t>(asked_.page.by_key[of.step]); }

  judged_incident incident(const held_target& of) const {
    std::size_t const at = position(of);
    return {of.row.id, of.row.run_id, of.row.lost_at, asked_.jobs[at].verdict, asked_.jobs[at].evidence.whole};
  }

  // Targets of one kind. The answer is why none of them can be judged.
  std::optional<obstacle> judge(const bounded<held_target>& all) {
    const source* const from = sources_.of(all[0].row.kind);
    if (from == nullptr) return obstacle{concluded_as::no_transition, "not concluded: no source is attached"};
    if (from->paused) return obstacle{concluded_as::paused, "not concluded: the kind is paused"};
    from_ = from;
    overdue_ = false;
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
    targets same;
    for (const held_target& each : all) same.push_back(&each);
    bounded<listing> const listed = look(same);
    if (listed[0] == listing::unknown)
      return obstacle{concluded_as::unreadable, "not concluded: the source cannot be read"};
    same.clear();
    for (std::size_t at = 0; at < all.size(); ++at) {
      if (is_over(listed[at])) end(all[at], listed[at], concluded_as::stale);
      else same.push_back(&all[at]);
    }
    std::uint64_t const calls = session::calls();
    targets applied;
    for (std::size_t first = 0; first < same.size(); first += batch_max) {
      std::size_t const last = std::min(same.size(), first + batch_max);
      run_batch(targets(same.begin() + first, same.begin() + last), applied);
    }
    finish(applied, session::calls() != calls);
    return std::nullopt;
  }

  bounded<listing> look(const targets& of) {
    bounded<const locked_control*> rows;
    for (const held_target* each : of) rows.push_back(&each->row);
    bounded<listing> listed;
    listings_of(rows, from_, listed);
    return listed;
  }

  // What the transitions of a batch changed is kept together, or, where one of them fails, one by one.
  void run_batch(const targets& batch, targets& applied) {
    std::size_t done = 0;
    if (changes_row_ && !stopped_ && !overdue_ && timeouts_ == 0 && batch.size() > 1) {
      try {
        done = run_some(batch);
      } catch (const pg_error& raised) {
        if (must_pass(raised.data)) throw;
      } catch (const error& refused) {
        if (is_callers(refused)) throw;
        if (is_overdue(refused)) (void)make_up_for_timeout();
      }
      in_.pin();
    }
    applied.insert(applied.end(), batch.begin(), batch.begin() + done);
    for (std::size_t next = done; next < batch.size(); ++next) run_alone(*batch[next], applied);
  }

  void run_alone(const held_target& target, targets& applied) {
    if (overdue_) {
      if (!ends_every_claim()) obstacles_[target.step].how = concluded_as::unreadable;
      return;
    }
    stopped_ = stopped_ || (changed_any_ && clock_now() >= until_);
    bool changed = false;
    bool is_blocked = false;
    std::optional<std::string_view> why;
    if (!stopped_) {
      try {
        changed = changes_row_ ? run_some({&target}) == 1 : judge_attempt_of(target);
      } catch (const pg_error& raised) {
        if (must_pass(raised.data)) throw;
        is_blocked = is_conflict(raised.data);
        met_conflict_ = met_conflict_ || is_blocked;
        stopped_ = is_blocked && may_wait_;
        why = reason(unpack_sql_state(raised.data->sqlerrcode), raised.data->message);
      } catch (const error& refused) {
        if (is_callers(refused)) throw;
        overdue_ = is_overdue(refused) && !make_up_for_timeout();
        why = reason(refused.sqlstate(), refused.message());
      }
      in_.pin();
    }
    if (is_blocked) obstacles_[target.step].note = lock_conflict_note;
    if (stopped_ || is_blocked) return;
    if (changed) applied.push_back(&target);
    else end(target, listing::same, why ? concluded_as::failed : concluded_as::stale, why);
  }

  // How many of them are done and kept.
  std::size_t run_some(const targets& some) {
    bounded<judged_incident> incidents;
    for (const held_target* each : some) incidents.push_back(incident(*each));
    std::uint64_t const calls = session::calls();
    auto const check = [&] {
      if (session::calls() == calls) return;
      for (const held_target* each : some) (void)still_held(asked_.page.names[position(*each)]);
    };
    int const done = changes_row_->run(incidents.data(), static_cast<int>(incidents.size()), until_,
                                       lock_wait_ms(some.size()), check);
    changed_any_ = changed_any_ || done > 0;
    return static_cast<std::size_t>(done);
  }

  bool judge_attempt_of(const held_target& target) {
    bool applied = false;
    keep_if([&] {
      std::size_t const at = position(target);
      int const wait_ms = lock_wait_ms(1);
      int const level = NewGUCNestLevel();
      call([&] { set_local("lock_timeout", psprintf("%d", wait_ms), GUC_ACTION_SAVE); });
      applied = judge_dispatch(target.row.id, asked_.jobs[at].verdict, asked_.jobs[at].evidence.text);
      call([&] { AtEOXact_GUC(true, level); });
      return true;
    });
    changed_any_ = true;
    return applied;
  }

  // The rows as they are now, and what the source says of them after all transitions.
  void finish(const targets& applied, bool may_have_changed) {
    if (applied.empty()) return;
    bounded<listing> const listed = look(applied);
    for (std::size_t at = 0; at < applied.size(); ++at) {
      held_target now = *applied[at];
      if (may_have_changed) now.row = still_held(asked_.page.names[position(now)]);
      end(now, listed[at], concluded_as::applied);
    }
  }

  void end(const held_target& of, listing listed, concluded_as how, std::optional<std::string_view> note = {}) {
    const job_request& job = asked_.jobs[position(of)];
    words_[of.step] = conclude_claim({&of.row, from_, listed, of.clock},
                                     {job.verdict, job.evidence.kept, how, note, job.delay, ends_every_claim()},
                                     job.digest, history_);
  }

  session& in_;
  const page_request& asked_;
  instant until_;
  judgement_page history_;
  page_sources sources_;
  bounded<std::string_view> words_;  // in key order; empty while the claim has no result
  bounded<obstacle> obstacles_;      // in key order
  int timeouts_ = 0;
  const source* from_ = nullptr;
  std::optional<transition> changes_row_;  // absent for dispatches
  bool changed_any_ = false;               // rows of users are locked until the commit
  bool met_conflict_ = false;
  bool may_wait_ = false;
  bool stopped_ = false;
  bool overdue_ = false;  // a transition of this kind took too long: the others aren't tried
};

}  // namespace

bounded<std::string_view> conclude_all(session& in, const page_request& asked, const bounded<fenced_claim>& founds) {
  return page_conclusions(in, asked).run(founds);
}

}  // namespace ql3::pg
