// A restore that keeps its timeline also replays whatever WAL it is given. So a second restore of one backup can bring
// back the row that recorded its label after the first, and the confirmation too. An empty file in the data directory
// tells the two apart, because neither the backup nor the WAL has it.
#pragma once

#include "pg/server/arguments.hpp"

namespace ql3::pg {

// `id` stands for an installation of this database together with a backup.
bool has_restore_mark(const uuid_value& id);

// The file is on disk when this returns, so that a crash cannot leave a committed row without it.
void write_restore_mark(const uuid_value& id);

}  // namespace ql3::pg
