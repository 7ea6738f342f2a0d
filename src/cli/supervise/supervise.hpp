// What "ql3 supervise" shares with "ql3 watch". It is defined in commands/supervise.cpp.
#pragma once

#include "cli/supervise/cell.hpp"

namespace ql3::cli {

// Every option except --dsn and --dry-run. `options` must outlive the parser.
void add_supervise_options(CLI::App& app, SuperviseOptions& options);

// Runs until a signal or until the options end it, and returns the exit code.
int supervise(const SuperviseOptions& given, const CellStores& stores = {});

}  // namespace ql3::cli
