// A base backup that is started without recovery.signal keeps its timeline, and pg_control forgets the backup once the
// server is consistent. What remains is the backup's label, which the server renames to backup_label.old.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

struct backup_label {
  // The backup's start time and WAL location. This text is stored and compared, so its form must never change.
  std::string_view name;
  std::int64_t timeline;  // on which the backup was taken
};

// The backup from which this data directory was last started; absent without a label. A session reads the file once,
// because a new label needs a new start of the server.
std::optional<backup_label> backup_started_from();

// Makes the next call read the file again, which may have been deleted.
void forget_backup_label() noexcept;

}  // namespace ql3::pg
