// Finds processes that may still work under an incarnation's tag after its wrapper lost sight of
// them.
#pragma once

#include <cstdint>
#include <string>

namespace ql3::cli::wrapper {

// Marks this process and its future descendants with the soft limit RLIMIT_LOCKS, which Linux has
// not enforced since 2.4. Unlike a variable or a descriptor, a limit survives "env -i", closed
// descriptors and a rewritten process title, and every user can read it.
bool can_mark_descendants(const std::string& tag);
void mark_descendants(const std::string& tag);

// Whether a process that started at `since` (clock ticks) or later has the mark, or has the tag in
// its environment. Processes that /proc hides are not found.
bool has_tagged_process(const std::string& tag, std::uint64_t since = 0);

// False under the mount option hidepid, and without /proc.
bool proc_shows_every_process();

}  // namespace ql3::cli::wrapper
