// The part of an installation that a check reads.
#pragma once

#include <array>
#include <span>
#include <string_view>

#include "pg/server/statement.hpp"

namespace ql3::pg {

// Names of relations and functions in the schema ql3. A table includes its indexes. Empty: everything.
using object_scope = std::span<const std::string_view>;

// What a caller's dispatch relies on. A change to any other object can neither repeat an action nor lose its record.
inline constexpr auto dispatch_objects = std::to_array<std::string_view>(
    {"dispatches", "dispatch_tombstones", "dispatch_lineage", "dispatch_halts", "dispatch_confirmations",
     "dispatch_confirmations_confirmation_seq", "installation", "ql3_dispatch_claim", "ql3_dispatch_permit",
     "ql3_dispatch_extend", "ql3_dispatch_settle", "ql3_dispatch_reassert"});

// The right to write to one of these is enough to change those tables.
inline constexpr auto dispatch_views = std::to_array<std::string_view>(
    {"dispatch_attempts", "dispatch_candidates", "dispatch_halted", "granted_profiles"});

}  // namespace ql3::pg
