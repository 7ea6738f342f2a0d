// Reads and opens the pipes of other processes, which are named by their entries in /proc.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <utility>

#include <sys/types.h>

#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

using PipeId = std::pair<dev_t, ino_t>;

// Nothing if that descriptor is closed, hidden or no pipe.
std::optional<PipeId> pipe_at(const std::string& process, int descriptor);

// The pipes that it has open for writing, each with a descriptor. Nothing if it hides those.
std::optional<std::map<PipeId, int>> pipes_written_by(const std::string& process);

// A new write end of `pipe`. It is not open if that descriptor no longer has the pipe, if the pipe
// has no reader, or if this process may not open it or is short of descriptors.
Descriptor open_write_end(const std::string& process, int descriptor, PipeId pipe);

}  // namespace ql3::cli::wrapper
