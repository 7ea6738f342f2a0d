#include "pg/dispatch/restore_mark.hpp"

#include <fcntl.h>
#include <unistd.h>

extern "C" {
#include "pgstat.h"
#include "storage/fd.h"
}

namespace ql3::pg {

namespace {

// Beside the file of the last permit.
void name_restore_mark(char (&path)[MAXPGPATH], const uuid_value& id) {
  std::string_view const name = uuid_text(id);
  pg_snprintf(path, sizeof path, "%s/ql3.%u.restored.%.*s", PGSTAT_STAT_PERMANENT_DIRECTORY, MyDatabaseId,
              static_cast<int>(name.size()), name.data());
}

}  // namespace

bool has_restore_mark(const uuid_value& id) {
  char path[MAXPGPATH];
  name_restore_mark(path, id);
  return call([&] {
    if (access(path, F_OK) == 0) return true;
    if (errno != ENOENT) ereport(ERROR, (errcode_for_file_access(), errmsg("could not access file \"%s\": %m", path)));
    return false;
  });
}

void write_restore_mark(const uuid_value& id) {
  char path[MAXPGPATH];
  name_restore_mark(path, id);
  call([&] {
    int const file = OpenTransientFile(path, O_RDWR | O_CREAT | PG_BINARY);
    if (file < 0 || pg_fsync(file) != 0)
      ereport(ERROR, (errcode_for_file_access(), errmsg("could not write file \"%s\": %m", path)));
    CloseTransientFile(file);
    (void)fsync_fname_ext(PGSTAT_STAT_PERMANENT_DIRECTORY, true, false, ERROR);
  });
}

}  // namespace ql3::pg
