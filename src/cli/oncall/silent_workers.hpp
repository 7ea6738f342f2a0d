// What the overview says about jobs whose wrapper has stopped renewing.
#pragma once

#include <cstdint>
#include <string>

#include "cli/oncall/overview.hpp"

namespace ql3::cli::oncall {

// Adds one of the workers of `problem`. `now` is the database's time, in seconds since 1970.
void note_silent_worker(Problem& problem, const WorkerLabel& worker, const std::string& reason,
                        std::int64_t now);

}  // namespace ql3::cli::oncall
