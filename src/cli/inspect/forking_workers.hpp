// The live workers in which the death of a single child process may go unnoticed.
#pragma once

#include <string>
#include <vector>

#include "cli/inspect/reader.hpp"

namespace ql3::cli::inspect {

// As HOST:PID of their wrappers. Throws StoreError.
std::vector<std::string> read_forking_workers(QueueReader& reader, const presets::Queue& queue);

// What doctor and status say about such a worker, after its name.
inline constexpr const char* forking_limit =
    "runs child processes, and the job of a child that dies may still be shown as alive";
std::string forking_fix(const presets::Queue& queue);

}  // namespace ql3::cli::inspect
