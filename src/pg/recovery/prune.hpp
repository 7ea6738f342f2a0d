#pragma once

#include <cstdint>

#include "pg/session/granted_kinds.hpp"

namespace ql3::pg {

enum class control_search : std::uint8_t {
  nearby,  // ends at the first thousand rows of which none is removed
  whole,   // returns 0 only after it has looked at every row
};

// Control rows of granted kinds whose targets left their source. The floor of the kind is raised above their versions
// first, in the same transaction. Removes rows for about a second and goes on there the next time.
int prune_controls(const granted_kinds& mine, instant cutoff, int most, control_search search);

}  // namespace ql3::pg
