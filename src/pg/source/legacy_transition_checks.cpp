#include "pg/source/legacy_transition.hpp"

#include "pg/source/transition.hpp"

namespace ql3::pg::legacy_transition {

bool is_used_by(const source& from) {
  if (!from.transition_name) return false;
  Oid const function = find_transition(from);
  return OidIsValid(function) && call([&] { return get_func_nargs(function); }) == argument_count;
}

void check_attachment(Oid function, const source& from) {
  if (call([&] { return get_func_nargs(function); }) != argument_count) return;
  // A source stores the name of its transition, not the signature.
  if (find_transition(from) != function)
    throw error(sqlstate::duplicate_object, "the transition has a five-argument overload, which ql3 would call instead",
                "Attach that overload, or rename one of the two functions.");
  warn("01000", "the transition takes three arguments, so it can requeue a job that restarts during the call",
       "Attach a transition that takes (judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, "
       "evidence jsonb) and compares the first three in its WHERE clause.");
}

}  // namespace ql3::pg::legacy_transition
