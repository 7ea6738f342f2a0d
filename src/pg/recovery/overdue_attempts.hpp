// A cheap test for whether a claim must read the source of the built-in kind dispatch.
#pragma once

namespace ql3::pg {

// False only if that source certainly lists nothing. It reads one index entry, and waits for no lock.
bool may_have_overdue_attempts();

}  // namespace ql3::pg
