// Asks systemd what it does with the processes that outlive a unit's main process.
#pragma once

namespace ql3::cli::wrapper {

// Whether this process's unit has KillMode=process or none. False if systemd does not tell within
// 2 s, as in a sandbox or without D-Bus.
bool unit_spares_leftovers();

}  // namespace ql3::cli::wrapper
