// A cheap test for whether a claim must read the source of the built-in kind dispatch.
#pragma once

#include "pg/source/reader.hpp"

namespace ql3::pg {

// False only if that source certainly lists nothing. It reads one index entry, and waits for no lock.
bool may_have_overdue_attempts();

// As source_reader::page of the kind dispatch, without the attempts of other roles.
// With `due_from`, it leaves out the parked attempts, and those that a due scan from that time will find.
// Beside many of those, an attempt that commits late may be listed only by a later call.
listed_rows own_overdue_attempts(source_reader& from, const visible_attempts& mine, const place& after, int limit,
                                 std::optional<instant> due_from);

}  // namespace ql3::pg
