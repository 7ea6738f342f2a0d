// Ends a watcher whose password has been rotated.
#pragma once

namespace ql3::cli::watch {

// From now on, the process exits with status 4 once a database has rejected every login for 15
// seconds. The platform that rotated the secret then starts the next watcher with the new one.
void exit_when_locked_out();

}  // namespace ql3::cli::watch
