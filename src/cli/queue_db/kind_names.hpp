// Lets a kind be typed as its preset's name: pg-boss for pg_boss.
#pragma once

#include <CLI/CLI.hpp>

namespace ql3::cli {

// Applies to the operand KIND, to --kind and to --probe KIND=... of every subcommand.
void accept_preset_names(CLI::App& program);

}  // namespace ql3::cli
