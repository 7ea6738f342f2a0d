// Calling the user's transition: as the owner of the source's relation, under a security-restricted operation.
#pragma once

#include "pg/server/time_limit.hpp"
#include "pg/session/session.hpp"
#include "pg/source/deferred_constraints.hpp"
#include "pg/source/rights.hpp"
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

class transition {
 public:
  // 55000 when the source has none; 42883, 42804, 42501 when the function is gone, has another result type, or belongs
  // to somebody else now; 42501 and 55000 where its code may not run for this caller. `comes_first`: the call is the
  // first of its transaction (server/own_statement.hpp).
  transition(session& in, const source& from, bool comes_first);

  // Runs it for these incidents in order, in one subtransaction, and answers for how many: fewer when the time is over
  // by `until`, and 0 when it said false or NULL of one, so that nothing is kept. `check()` runs before anything is
  // kept. An error of the transition is thrown on, and nothing is kept either; call session::pin() before you continue.
  // 57014 when it takes longer than ql3.transition_timeout. `lock_wait_ms` limits each lock wait; 0 keeps the limit of
  // the call.
  //
  // The caller's constraints stay as they are, but where the transition needs its own tested at once and the call comes
  // first: then they are immediate until the transaction ends. 25001 where it does not come first.
  bool run_one(const judged_incident& of) {
    return run(&of, 1, instant_max, 0, [] {}) == 1;
  }
  template <class Check>
  int run(const judged_incident* incidents, int count, instant until, int lock_wait_ms, Check&& check) {
    lock_wait_ms_ = lock_wait_ms;
    in_.unpin();
    int done = 0;
    if (!try_run(incidents, count, until, check, done)) {
      test_constraints_at_once();
      if (!try_run(incidents, count, until, check, done)) reject_explicit_deferral();
    }
    in_.pin();
    return done;
  }

  // Whether the last run reported, in the setting ql3_transition.outcome, that its job will not run again.
  bool has_discarded() const { return discarded_; }

 private:
  // False when it met a deferred constraint.
  template <class Check>
  bool try_run(const judged_incident* incidents, int count, instant until, Check&& check, int& done) {
    std::optional<pending_triggers_stay> others;
    if (!comes_first_) others.emplace();
    done = 0;
    time_limit limit(timeout_ms);
    try {
      keep_if([&] {
        bool const all = call_all(incidents, count, until, done);
        limit.disarm();
        if (limit.ran_out()) refuse_overdue();
        if (!all) return false;
        check();
        return true;
      });
    } catch (const pg_error& raised) {
      if (limit.caused(raised.data)) refuse_overdue();
      if (met_deferred_constraint(raised.data)) return false;
      limit.disarm();
      explain_immediate_check(raised.data);
      throw;
    }
    return true;
  }
  bool call_all(const judged_incident* incidents, int count, instant until, int& done);
  void test_constraints_at_once();
  [[noreturn]] static void refuse_deferred();
  [[noreturn]] static void refuse_overdue();
  static bool met_deferred_constraint(const ErrorData* raised) noexcept;

  static inline int timeout_ms = 3000;  // 0 = no limit
  friend void define_transition_settings();

  session& in_;
  Oid function_;
  Oid owner_;
  bool comes_first_;
  int lock_wait_ms_ = 0;
  bool discarded_ = false;
};

// Called once from _PG_init.
void define_transition_settings();

// The five-argument function of the stored name, else the legacy one, else InvalidOid. REQUIRES: the source has one.
Oid find_transition(const source& from);

// Is the transition that the source was attached with gone? REQUIRES: the source has one.
bool is_transition_gone(const source& from);

// What attach asks of a transition: these arguments, boolean, owned by the relation's owner.
void check_transition(Oid function, Oid relation_owner);

}  // namespace ql3::pg
