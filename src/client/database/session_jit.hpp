// Compiling a query of an operator's screen can take ten times as long as running it.
#pragma once

#include <atomic>

namespace ql3 {

// Whether this process turns jit off in each new session. Behind a pooler it does not, because the
// setting would remain for the pooler's other clients.
inline std::atomic<bool> sessions_avoid_jit = false;

}  // namespace ql3
