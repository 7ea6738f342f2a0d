// Finds what migrations and schema tools have done to an installed preset. Reads only the system
// catalogs, so it works for any role, and also when the preset's own check is gone.
#pragma once

#include <optional>
#include <string>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

struct Damage {
  std::string text;          // empty if there is none
  bool is_harmless = false;  // recovery continues
};

// The first fault that attaching again would repair. It examines only known objects.
Damage assess_damage(Connection& connection, const Queue& queue);
inline std::string find_damage(Connection& connection, const Queue& queue) {
  return assess_damage(connection, queue).text;
}

// The part of that which the preset's own check does not cover.
Damage find_drift(Connection& connection, const Queue& queue);

struct LostGrants {
  std::string locked_out;  // a login whose workers are unprotected, if there is one
};

// For a copy that was made without privileges, or after their revocation. Attaching again sets
// them.
std::optional<LostGrants> find_lost_grants(Connection& connection, const Queue& queue);

}  // namespace ql3::cli::presets
