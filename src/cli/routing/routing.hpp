// Whether this command was pointed at a private server, although it was given the queue's URL.
#pragma once

#include <string>

namespace ql3::cli::watch {

// Call it at most once, before the command runs.
void note_routing(std::string typed_dsn);

bool is_routed();

// The watcher has not copied the command's jobs, so its server may lack one that is running.
void note_silent_watcher();
bool is_watcher_silent();

// The value of --dsn before it was routed.
std::string typed_dsn(const std::string& dsn);

}  // namespace ql3::cli::watch
