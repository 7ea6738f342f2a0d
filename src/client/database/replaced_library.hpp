// After an update of the extension, the server ends each session that still has the former library.
#pragma once

#include "client/clock.hpp"
#include "client/store_error.hpp"

namespace ql3 {

// Runs `ask` again until it gets a session with the present library, or `until` has passed. A
// pooler can have many of the others. `ask` must be a single transaction, which has then changed
// nothing.
template <typename Ask>
auto with_present_library(Clock::Time until, Ask ask) {
  for (;;) {
    try {
      return ask();
    } catch (const StoreError& error) {
      const bool was_ended =
          error.code() == StoreCode::shutting_down && error.word() == "other_version";
      if (!was_ended || BootClock::now() >= until) throw;
    }
  }
}

}  // namespace ql3
