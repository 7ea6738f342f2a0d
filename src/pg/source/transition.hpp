// Calling the user's transition: as the owner of the source's relation, under a security-restricted operation.
#pragma once

#include <span>

#include "pg/server/time_limit.hpp"
#include "pg/session/session.hpp"
#include "pg/source/deferred_constraints.hpp"
#include "pg/source/rights.hpp"
#include "pg/source/search_path.hpp"
#include "pg/source/sources.hpp"

namespace ql3::pg {

// The signature of a transition, as regprocedure takes it.
inline constexpr std::string_view transition_types = "text,text,timestamptz,text,jsonb";

// The arguments of a transition: the incident that the claim handed out, and what became of it.
struct judged_incident {
  std::string_view id;
  std::string_view run_id;
  instant lost_at;
  std::string_view verdict;
  std::optional<Datum> evidence;  // jsonb
};

struct transition_limits {
  instant until = instant_max;  // no further incident is started from then on
  int lock_wait_ms = 0;         // for each lock wait; 0 keeps the limit of the call
  int total_lock_wait_ms = 0;   // for all lock waits of one incident; 0 = no limit
};

class transition {
 public:
  // 55000 when the source has none; 42883, 42804, 42501 when the function is gone, has another result type, or belongs
  // to somebody else now; 42501 and 55000 where its code may not run for this caller. `comes_first`: the call is the
  // first of its transaction (server/own_statement.hpp).
  transition(session& in, const source& from, bool comes_first);

  // Runs it for these incidents in order, in one subtransaction, until the time is over. Returns false, and keeps
  // nothing, if it returned false or NULL for one. `check()` runs before anything is kept. An error of the transition
  // is thrown on, and nothing is kept either; call session::pin() before you continue. 57014 if one call takes longer
  // than ql3.transition_timeout.
  //
  // The caller's constraints stay as they are, but where the transition needs its own tested at once and the call comes
  // first: then they are immediate until the transaction ends. 25001 where it does not come first.
  bool run_one(const judged_incident& of) {
    return run({&of, 1}, {}, [] {});
  }
  template <class Check>
  bool run(std::span<const judged_incident> incidents, const transition_limits& limits, Check&& check) {
    in_.unpin();
    run_end end = try_run(incidents, limits, check);
    if (end == run_end::met_deferred_constraint) {
      test_constraints_at_once();
      end = try_run(incidents, limits, check);
      if (end == run_end::met_deferred_constraint) reject_explicit_deferral();
    }
    in_.pin();
    return end == run_end::kept;
  }

  // For how many incidents it returned true in the last run. If that was not kept, the next incident is the cause.
  std::size_t accepted() const { return accepted_; }

  // Whether the last run reported, in the setting ql3_transition.outcome, that its job will not run again.
  bool has_discarded() const { return discarded_; }
  // Whether the last transition that declined reported there that its job must wait for its turn.
  bool asks_to_wait() const { return asks_to_wait_; }

 private:
  enum class run_end { kept, declined, met_deferred_constraint };

  template <class Check>
  run_end try_run(std::span<const judged_incident> incidents, const transition_limits& limits, Check&& check) {
    std::optional<pending_triggers_stay> others;
    if (!comes_first_) others.emplace();
    accepted_ = 0;
    std::optional<time_limit> timer;
    bool is_kept = false;
    try {
      keep_if([&] {
        is_kept = call_all(incidents, limits, timer);
        if (is_kept) check();
        return is_kept;
      });
    } catch (const pg_error& raised) {
      if (timer && timer->caused(raised.data)) refuse_overdue(*timer);
      if (met_deferred_constraint(raised.data)) return run_end::met_deferred_constraint;
      timer.reset();
      explain_immediate_check(raised.data);
      explain_unknown_name(raised.data, function_);
      throw;
    }
    return is_kept ? run_end::kept : run_end::declined;
  }
  bool call_all(std::span<const judged_incident> incidents, const transition_limits& limits,
                std::optional<time_limit>& timer);
  void test_constraints_at_once();
  [[noreturn]] static void refuse_deferred();
  [[noreturn]] static void refuse_overdue(const time_limit& timer);
  static bool met_deferred_constraint(const ErrorData* raised) noexcept;

  static inline int timeout_ms = 3000;  // 0 = no limit
  friend void define_transition_settings();

  session& in_;
  Oid function_;
  Oid owner_;
  bool comes_first_;
  std::size_t accepted_ = 0;
  bool discarded_ = false;
  bool asks_to_wait_ = false;
};

// Called once from _PG_init.
void define_transition_settings();

// The five-argument function of the stored name, else InvalidOid. REQUIRES: the source has one.
Oid find_transition(const source& from);

// Is the transition that the source was attached with gone? REQUIRES: the source has one.
bool is_transition_gone(const source& from);

// What attach asks of a transition: these arguments, boolean, owned by the relation's owner.
void check_transition(Oid function, Oid relation_owner);

}  // namespace ql3::pg
