// ql3_conclude_page: several claims in one commit, each by itself.
#include <algorithm>

#include "pg/dispatch/attempts.hpp"
#include "pg/dispatch/judge.hpp"
#include "pg/recovery/claim_end.hpp"
#include "pg/recovery/conclusion.hpp"
#include "pg/recovery/fenced_claim.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/session/session.hpp"
#include "pg/source/transition.hpp"

extern "C" {
#include "storage/proc.h"
}

namespace ql3::pg {

namespace {

constexpr std::string_view later_word = "later";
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

// What was asked of the page, by input position.
struct page_request {
  claim_page_names page{};
  bounded<std::string_view> verdicts;
  bounded<evidence_given> evidences;
};

class page_conclusions {
 public:
  page_conclusions(session& in, const page_request& asked, bool comes_first)
      : in_(in),
        asked_(asked),
        comes_first_(comes_first),
        until_(later(clock_now(), page_time)),
        history_(static_cast<int>(asked.page.names.size())) {}

  void run(const bounded<fenced_claim>& founds) {
    words_.assign(founds.size(), later_word);
    // Jobs whose rows are locked are skipped, so that they do not delay the others. Only a call that has changed
    // nothing goes back to wait for one.
    if (founds.size() > 1) conclude_pending(founds);
    may_wait_ = !changed_any_;
    if (may_wait_) conclude_pending(founds);
    history_.write();
  }
  std::string_view at(int step) const { return words_[static_cast<std::size_t>(step)]; }

 private:
  struct held_target {
    std::size_t step;  // in key order
    locked_control row;
    instant clock;
  };
  using targets = bounded<const held_target*>;

  void conclude_pending(const bounded<fenced_claim>& founds) {
    each_kind(founds, [&](const bounded<const locked_control*>& claims, const bounded<std::size_t>& steps) {
      bounded<held_target> pending;
      for (std::size_t at = 0; at < claims.size(); ++at)
        if (words_[steps[at]] == later_word) pending.push_back({steps[at], *claims[at], founds[steps[at]].clock});
      if (pending.empty()) return;
      if (const char* const word = judge(pending))
        for (const held_target& each : pending) words_[each.step] = word;
    });
  }

  // For a run of transitions for `jobs` jobs. Never longer than the lock timeout of the call.
  int lock_wait_ms(std::size_t jobs) const {
    std::int64_t wait = met_conflict_ ? minimal_lock_wait_ms : short_lock_wait_ms;
    if (may_wait_ && !changed_any_ && jobs == 1) wait = std::max(wait, (until_ - clock_now()) / 1000);
    return static_cast<int>(std::min<std::int64_t>(wait, LockTimeout));
  }

  // Whether the caller's transaction block caused the error. Without such a block, the transition did.
  bool is_callers(const error& refused) const noexcept {
    return !comes_first_ && std::string_view(refused.sqlstate()) == sqlstate::active_sql_transaction;
  }

  std::size_t position(const held_target& of) const { return static_cast<std::size_t>(asked_.page.by_key[of.step]); }

  judged_incident incident(const held_target& of) const {
    std::size_t const at = position(of);
    return {of.row.id, of.row.run_id, of.row.lost_at, asked_.verdicts[at], asked_.evidences[at].whole};
  }

  // Targets of one kind. The answer is why none of them can be judged.
  const char* judge(const bounded<held_target>& all) {
    std::optional<source> const from = source_of(all[0].row.kind);
    if (!from) return "no_transition";
    if (from->paused) return "paused";
    from_ = &*from;
    overdue_ = false;
    changes_row_.reset();
    if (from->kind != dispatch_kind) {
      if (!from->transition_name) return "no_transition";
      try {
        changes_row_.emplace(in_, *from, comes_first_);
      } catch (const error& refused) {
        warn_blind(*from, blind(refused.sqlstate(), refused.message()));
        return "blind";
      }
    }
    targets same;
    for (const held_target& each : all) same.push_back(&each);
    bounded<listing> const listed = look(same);
    if (listed[0] == listing::unknown) return "blind";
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
    return nullptr;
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
    if (changes_row_ && !stopped_ && !overdue_ && batch.size() > 1) {
      try {
        done = run_some(batch);
      } catch (const pg_error& raised) {
        if (must_pass(raised.data)) throw;
      } catch (const error& refused) {
        if (is_callers(refused)) throw;
      }
      in_.pin();
    }
    applied.insert(applied.end(), batch.begin(), batch.begin() + done);
    for (std::size_t next = done; next < batch.size(); ++next) run_alone(*batch[next], applied);
  }

  void run_alone(const held_target& target, targets& applied) {
    if (overdue_) {
      words_[target.step] = "blind";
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
        overdue_ = is_overdue(refused);
        why = reason(refused.sqlstate(), refused.message());
      }
      in_.pin();
    }
    if (stopped_ || is_blocked) words_[target.step] = later_word;
    else if (changed) applied.push_back(&target);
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
      applied = judge_dispatch(target.row.id, asked_.verdicts[at], asked_.evidences[at].text);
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
    std::size_t const at = position(of);
    const evidence_given& evidence = asked_.evidences[at];
    unsigned char request[digest_size];
    conclusion_of(asked_.page.names[at], asked_.verdicts[at], evidence).digest(request);
    conclude_claim({&of.row, from_, listed, of.clock}, {asked_.verdicts[at], evidence.kept, how, note}, request,
                   history_);
    words_[of.step] = to_text(how);
  }

  session& in_;
  const page_request& asked_;
  bool const comes_first_;
  instant const until_;
  judgement_page history_;
  bounded<std::string_view> words_;  // in key order
  const source* from_ = nullptr;
  std::optional<transition> changes_row_;  // absent for dispatches
  bool changed_any_ = false;               // rows of users are locked until the commit
  bool met_conflict_ = false;
  bool may_wait_ = false;
  bool stopped_ = false;
  bool overdue_ = false;  // a transition of this kind took too long: the others aren't tried
};

bounded<evidence_given> read_evidences(const arguments& given, int position, std::size_t size) {
  bounded<evidence_given> evidences(size);
  if (given.is_null(position)) return evidences;
  bounded<std::optional<Datum>> const documents = given.maybe_documents(position, "evidences");
  check_same_length(static_cast<std::int64_t>(documents.size()), "evidences", static_cast<std::int64_t>(size), "kinds");
  for (std::size_t at = 0; at < size; ++at)
    if (documents[at]) evidences[at] = read_evidence(*documents[at]);
  return evidences;
}

Datum conclude_page(FunctionCallInfo fcinfo) {
  require_writable("ql3_conclude_page");
  arguments const given(fcinfo);
  page_request asked;
  read_claim_page(given, asked.page);
  const bounded<claim_name>& names = asked.page.names;
  asked.verdicts = given.texts(5, "verdicts");
  check_same_length(static_cast<std::int64_t>(asked.verdicts.size()), "verdicts",
                    static_cast<std::int64_t>(names.size()), "kinds");
  for (std::size_t at = 0; at < names.size(); ++at) {
    check_verdict(asked.verdicts[at]);
    if (names[at].kind == dispatch_kind) (void)read_outcome(asked.verdicts[at], true);
  }
  asked.evidences = read_evidences(given, 6, names.size());
  bool const comes_first = is_first_of_its_transaction();
  result_set result(fcinfo);
  in_session([&](session& in) {
    page_conclusions conclusions(in, asked, comes_first);
    auto const answers = with_claims(
        "ql3_conclude_page", asked.page, [&](const bounded<fenced_claim>& founds) { conclusions.run(founds); },
        [&](int at, const fenced_claim& found, int step) -> std::string_view {
          if (step >= 0 && found.holds) return conclusions.at(step);
          if (found.holds) return later_word;
          unsigned char request[digest_size];
          conclusion_of(names[at], asked.verdicts[at], asked.evidences[at]).digest(request);
          return repeated(found, request).value_or("fenced");
        });
    add_target_results(result, asked.page, answers);
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_conclude_page, ql3::pg::conclude_page)
