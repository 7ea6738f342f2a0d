// Whether this command was pointed at a private server, although it was given the queue's URL.
#pragma once

#include <string>

namespace ql3::cli::watch {

// Call it at most once, before the command runs.
void note_routing(std::string typed_dsn);

bool is_routed();

// The value of --dsn before it was routed.
std::string typed_dsn(const std::string& dsn);

}  // namespace ql3::cli::watch
