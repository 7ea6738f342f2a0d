#include "pg/dispatch/last_permit.hpp"

#include <fcntl.h>
#include <unistd.h>

#include "pg/server/statement.hpp"
#include "pg/session/installation.hpp"

extern "C" {
#include "common/file_perm.h"
#include "pgstat.h"
#include "storage/fd.h"
}

namespace ql3::pg {

namespace {

struct kept_permit {
  uuid_value installation;
  TimestampTz server_start;
  char request_uid[id_max + 1];
  char item[id_max + 1];
  unsigned char token_digest[digest_size];
};

// The digests are those of tombstones.cpp.
constinit statement is_known{R"sql(
  SELECT FROM ql3.dispatches
   WHERE request_uid = $1 AND item = $2 AND token_digest = $3 AND permit_digest IS NOT NULL
  UNION ALL
  SELECT FROM ql3.dispatch_tombstones AS t,
         LATERAL (SELECT int8send(octet_length($1)) || convert_to($1, getdatabaseencoding()) AS request,
                         int8send(octet_length($2)) || convert_to($2, getdatabaseencoding()) AS item) AS name
   WHERE t.request_digest = sha256(name.request) AND t.item_digest = sha256(name.request || name.item)
     AND t.token_digest = $3 AND t.permitted
)sql",
                             TEXTOID, TEXTOID, BYTEAOID};

constinit kept_permit given{};
constinit bool is_due = false;
constinit XLogRecPtr written_since = InvalidXLogRecPtr;  // the checkpoint that the last one followed

// What extensions keep in files is in this directory; it is backed up.
void name_file(char (&path)[MAXPGPATH]) noexcept {
  pg_snprintf(path, sizeof path, "%s/ql3.%u", PGSTAT_STAT_PERMANENT_DIRECTORY, MyDatabaseId);
}

// The transaction is over, so nothing here may fail it: without the file, only a loss is not noticed.
void write_given() noexcept {
  char path[MAXPGPATH];
  name_file(path);
  int const file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, pg_file_create_mode);
  if (file < 0) return;
  if (pwrite(file, &given, sizeof given, 0) == sizeof given && pg_fsync(file) == 0) written_since = GetRedoRecPtr();
  close(file);
}

void on_transaction_event(XactEvent event, void*) {
  if (event == XACT_EVENT_COMMIT && is_due) write_given();
  if (event == XACT_EVENT_COMMIT || event == XACT_EVENT_ABORT) is_due = false;
}

bool read_kept(kept_permit& kept) noexcept {
  char path[MAXPGPATH];
  name_file(path);
  int const file = open(path, O_RDONLY | O_CLOEXEC);
  if (file < 0) return false;
  bool const whole = pread(file, &kept, sizeof kept, 0) == sizeof kept;
  close(file);
  return whole && kept.request_uid[id_max] == '\0' && kept.item[id_max] == '\0';
}

}  // namespace

void remember_permit(const item_name& name, const unsigned char* token_digest) {
  if (written_since == call([] { return GetRedoRecPtr(); })) return;
  given = kept_permit{};
  given.installation = installation_id();
  given.server_start = PgStartTime;
  name.request_uid.copy(given.request_uid, id_max);
  name.item.copy(given.item, id_max);
  std::memcpy(given.token_digest, token_digest, digest_size);
  is_due = true;
}

std::optional<std::string_view> lost_permit(const uuid_value& installation) {
  kept_permit kept;
  // Commits are lost only when the server starts anew. (Rows that somebody deletes are not this function's concern.)
  if (!read_kept(kept) || !(kept.installation == installation) || kept.server_start == PgStartTime) return std::nullopt;
  std::string_view const request_uid = kept.request_uid;
  std::string_view const item = kept.item;
  if (!is_known.run(params().text(request_uid).text(item).digest(kept.token_digest)).empty()) return std::nullopt;
  return keep_text((message_text<2 * id_max + 4>() << request_uid << " / " << item).view());
}

void forget_permit(std::string_view request_uid) {
  kept_permit kept;
  if (read_kept(kept) && kept.request_uid == request_uid) forget_last_permit();
}

void forget_last_permit() {
  char path[MAXPGPATH];
  name_file(path);
  (void)unlink(path);
}

void watch_permits() { RegisterXactCallback(on_transaction_event, nullptr); }

}  // namespace ql3::pg
