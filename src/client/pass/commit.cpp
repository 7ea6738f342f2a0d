// How judged claims end in the store: one conclusion and one settling for all of them together.
#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/base/retry.hpp"
#include "client/base/text.hpp"
#include "client/pass/pass.hpp"
#include "core/lock_conflict.hpp"

namespace ql3 {

namespace {

constexpr Clock::Length statement_limit = std::chrono::seconds(10);
// So often in a row nothing but "later": then the lock in the way is taken for one that stays.
constexpr int later_tries = 4;
// A call that took this long has already waited for the lock in the server. Repeating it would only
// delay the next batch.
constexpr Clock::Length server_lock_wait = Milliseconds(900);
constexpr Milliseconds locked_job_delay = std::chrono::seconds(3);

// With this SQLSTATE, ql3 names the argument and its limit. The server measures evidence as it
// prints jsonb, so evidence that has passed the probe's check can still be too large.
std::string cause_of_refusal(const StoreError& error) {
  if (error.sqlstate() != "22023") return error.what();
  return fmt::format("{}: {}", error.what(), error.server().message);
}

Decision postpone_locked_job() {
  Decision decision;
  decision.delay = locked_job_delay;
  decision.note = lock_conflict_note;
  return decision;
}

// A refusal for good that may be about one target of several, so that the others get on without it.
bool may_be_about_one(const StoreError& error) {
  switch (error.code()) {
    case StoreCode::bad_text:
    case StoreCode::invalid:
    case StoreCode::unknown_kind:
    case StoreCode::not_possible:
    case StoreCode::failed: return true;
    default: return false;
  }
}

void check_size(std::size_t words, std::size_t asked) {
  if (words != asked) throw StoreError(StoreCode::malformed, "a job is missing from the response");
}

}  // namespace

void Pass::commit(bool is_last) {
  // The page is still renewed, so the deadlines alone would not end the tries.
  Clock::Time patience = clock_.now() + options_.lease;
  bool draining = false;
  int idle = 0;
  Backoff backoff;
  while (!judged_.empty()) {
    const std::size_t before = judged_.size();
    const Clock::Time started = clock_.now();
    std::optional<StoreError> error;
    try {
      conclude(to_conclude());
      settle(to_settle());
    } catch (const StoreError& thrown) {
      error = thrown;
      tell(tools_.listener, Level::warning, fmt::format("ending claims: {}", thrown.what()));
    }
    std::erase_if(judged_,
                  [&](const Judged& one) { return progress_[one.at] != Progress::judged; });
    if (!error && judged_.size() < before) {
      idle = 0;
      continue;
    }
    if (!is_last) return;
    if (!error && (++idle == later_tries || clock_.now() - started >= server_lock_wait)) {
      for (Judged& one : judged_) one.decision = postpone_locked_job();
      continue;
    }
    if (shutdown_.drain.stop_requested() && !draining) {
      draining = true;
      patience = std::min(patience, clock_.now() + options_.grace);
    }
    const Clock::Time again = clock_.now() + backoff.next();
    if ((error && !error->retryable()) || again >= patience ||
        !sleep_until(clock_, again, shutdown_.cancel)) {
      give_up(error ? *error : StoreError(StoreCode::locked, "a lock was in the way"));
    }
  }
}

void Pass::give_up(const StoreError& error) {
  if (!error_) error_ = error;
  for (const Judged& one : std::exchange(judged_, {})) {
    end(one.at, TargetEnd::failed, error.what());
  }
}

std::vector<Pass::Judged*> Pass::to_conclude() {
  std::vector<Judged*> some;
  int over = 0;
  for (Judged& one : judged_) {
    if (!one.decision.conclude) continue;
    const bool puts_back = one.decision.verdict == to_text(Verdict::not_running);
    if (tools_.quota != nullptr && puts_back && !one.is_counted &&
        !tools_.quota->use(clock_.now())) {
      keep(one.at, "over the bound");
      ++over;
      continue;
    }
    one.is_counted = true;
    some.push_back(&one);
  }
  if (over > 0) {
    tell(tools_.listener, Level::warning,
         fmt::format("{} more jobs are not_running than the {} that may be requeued: their claims "
                     "are released",
                     over, to_text(*options_.at_most)));
  }
  return some;
}

std::vector<Pass::Judged*> Pass::to_settle() {
  std::vector<Judged*> some;
  for (Judged& one : judged_) {
    if (progress_[one.at] == Progress::judged && !one.decision.conclude) some.push_back(&one);
  }
  return some;
}

Clock::Length Pass::drop_late(std::vector<Judged*>& some) {
  const Clock::Time now = clock_.now();
  Clock::Time first = now + statement_limit;
  std::erase_if(some, [&](const Judged* one) {
    if (held_.stale(one->at)) {
      end(one->at, TargetEnd::stale, "another attempt runs");
      return true;
    }
    const Clock::Time deadline = held_.deadline(one->at);
    if (now < deadline) {
      first = std::min(first, deadline);
      return false;
    }
    // Nothing is sent: by our own clock the claim is over, and another may hold the target.
    reports_[one->at].late = true;
    end(one->at, TargetEnd::fenced,
        fmt::format("late by {}: the claim has expired",
                    to_text(std::chrono::duration_cast<Milliseconds>(now - deadline))));
    return true;
  });
  return first - now;
}

void Pass::conclude(std::vector<Judged*> some) {
  const Clock::Length limit = drop_late(some);
  if (some.empty()) return;
  std::vector<Conclusion> conclusions;
  for (const Judged* one : some) {
    conclusions.push_back({held_.target(one->at), one->decision.verdict, one->decision.evidence});
  }
  try {
    const std::vector<Concluded> words =
        tools_.stores.claims.conclude_page(held_.holder(), conclusions, limit);
    check_size(words.size(), some.size());
    for (std::size_t i = 0; i < some.size(); ++i) act_on(words[i], *some[i]);
  } catch (const StoreError& error) {
    if (!may_be_about_one(error)) throw;
    if (some.size() == 1) {
      std::string& evidence = some[0]->decision.evidence;
      if (error.code() == StoreCode::bad_text && evidence != ascii_text(evidence)) {
        evidence = ascii_text(evidence);  // the database's encoding lacks one of its characters
        return conclude(some);
      }
      some[0]->decision = after_refusal(cause_of_refusal(error));
    } else {
      for (Judged* const one : some) conclude({one});
    }
  }
}

void Pass::act_on(Concluded word, Judged& one) {
  const std::string& note = one.decision.note;
  switch (word) {
    case Concluded::concluded: return end(one.at, TargetEnd::concluded, note, false);
    case Concluded::stale: return end(one.at, TargetEnd::stale, note);
    case Concluded::fenced: return end(one.at, TargetEnd::fenced, note);
    case Concluded::failed: return end(one.at, TargetEnd::retry, transition_failed_note + note);
    case Concluded::later: return;
    // Settling would spend the conclusion.
    case Concluded::paused: return keep(one.at, "its kind is paused");
    case Concluded::blind: return keep(one.at, "its source cannot be read");
    case Concluded::no_transition: one.decision = without_transition(one.decision); return;
  }
}

void Pass::settle(std::vector<Judged*> some) {
  const Clock::Length limit = drop_late(some);
  if (some.empty()) return;
  std::vector<Settlement> settlements;
  for (const Judged* one : some) {
    const Decision& how = one->decision;
    settlements.push_back({held_.target(one->at), how.how, how.delay, how.note, how.next_owner});
  }
  try {
    const std::vector<Settled> words =
        tools_.stores.claims.settle_page(held_.holder(), settlements, limit);
    check_size(words.size(), some.size());
    for (std::size_t i = 0; i < some.size(); ++i) {
      const Decision& how = some[i]->decision;
      end(some[i]->at,
          words[i] == Settled::fenced ? TargetEnd::fenced : static_cast<TargetEnd>(how.how),
          how.note);
    }
  } catch (const StoreError& error) {
    if (!may_be_about_one(error)) throw;
    if (some.size() > 1) {
      for (Judged* const one : some) settle({one});
      return;
    }
    std::string& note = some[0]->decision.note;
    std::string ascii = ascii_text(note);
    if (error.code() == StoreCode::bad_text && note != ascii) {
      note = std::move(ascii);
      settle(some);
    } else {
      if (!error_) error_ = error;
      end(some[0]->at, TargetEnd::failed, error.what());
    }
  }
}

}  // namespace ql3
