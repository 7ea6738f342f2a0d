// Transitions in the form of the first release: (id text, verdict text, evidence jsonb). They are not told which
// incident was checked, so they cannot detect a restart that commits while they run.
#pragma once

#include "pg/source/sources.hpp"

namespace ql3::pg::legacy_transition {

inline constexpr Oid argument_types[] = {TEXTOID, TEXTOID, JSONBOID};
inline constexpr int argument_count = 3;

inline constexpr std::string_view risk =
    "the transition takes three arguments, so it can requeue a job that restarts during the call";
inline constexpr std::string_view remedy =
    "Attach a transition that takes (judged_id text, judged_run text, judged_lost_at timestamptz, verdict text, "
    "evidence jsonb) and compares the first three in its WHERE clause.";

bool is_used_by(const source& from);

// Warns about a legacy function that is being attached. Rejects it if a five-argument overload would run instead.
void check_attachment(Oid function, const source& from);

}  // namespace ql3::pg::legacy_transition
