// Errors for transitions that rely on deferred constraints. A check that is deferred to the commit would run with the
// caller's privileges, so a transition's constraints are checked after each of its statements.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

// Raises 25001 for a transition that deferred a constraint after ql3 had made it immediate.
[[noreturn]] void reject_explicit_deferral();

// Adds the rule to the message if the error is the violation of a deferrable constraint. It goes into the message
// because ql3.history stores neither detail nor hint.
void explain_immediate_check(ErrorData* raised);

}  // namespace ql3::pg
