#include "pg/dispatch/backup_label.hpp"

#include <charconv>

#include "pg/server/compat.hpp"

extern "C" {
#include "storage/fd.h"
}

namespace ql3::pg {

namespace {

// The lines that matter precede the name that the user gave the backup.
constexpr std::size_t label_head_size = 512;
constexpr std::size_t timeline_digits = 8;

constinit bool label_is_read = false;
constinit char label_name[128] = {};  // empty without a label
constinit std::uint32_t label_timeline = 0;

// Returns the number of bytes read, which is 0 if there is no label. REQUIRES: inside a leaf.
std::size_t read_label_head(char (&head)[label_head_size]) {
  FILE* const file = AllocateFile(BACKUP_LABEL_OLD, "r");
  if (file == nullptr && errno == ENOENT) return 0;
  std::size_t const size = file == nullptr ? 0 : std::fread(head, 1, sizeof head, file);
  // A label that cannot be read may be that of a restore, so it must not count as a missing one.
  if (file == nullptr || std::ferror(file) != 0)
    ereport(ERROR, (errcode_for_file_access(), errmsg("could not read file \"%s\": %m", BACKUP_LABEL_OLD),
                    errhint("Make that file in the data directory readable by the server's operating system user. "
                            "Do not delete it, because it may be the only evidence of a restore.")));
  FreeFile(file);
  return size;
}

// What follows the first `key`, up to the first character that is not in `allowed`.
std::string_view label_field(std::string_view head, std::string_view key, std::string_view allowed) {
  std::size_t const at = head.find(key);
  if (at == std::string_view::npos) return {};
  std::string_view const rest = head.substr(at + key.size());
  return rest.substr(0, rest.find_first_not_of(allowed));
}

void read_backup_label() {
  char bytes[label_head_size];
  std::string_view const head(bytes, call([&] { return read_label_head(bytes); }));
  label_name[0] = '\0';
  constexpr std::string_view method_characters = "_abcdefghijklmnopqrstuvwxyz";
  // Up to PostgreSQL 14, an exclusive backup keeps its label in the running server's directory, and a restart renames
  // that one too. So it is no evidence of a restore.
  if (label_field(head, "\nBACKUP METHOD: ", method_characters) == "pg_start_backup") return;
  std::string_view const location = label_field(head, "START WAL LOCATION: ", "0123456789ABCDEF/");
  std::string_view const segment = label_field(head, " (file ", "0123456789ABCDEF");
  // The server refuses to start from such a label, so it did not rename this file.
  if (location.empty() || segment.size() < timeline_digits) return;
  std::from_chars(segment.data(), segment.data() + timeline_digits, label_timeline, 16);
  constexpr std::string_view time_characters = "0123456789 +-:ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz";
  std::string_view const time = label_field(head, "\nSTART TIME: ", time_characters).substr(0, 64);
  message_text<sizeof label_name - 1> name;
  name << (time.empty() ? std::string_view("an unknown time") : time) << " (WAL location " << location << ")";
  label_name[name.view().copy(label_name, sizeof label_name - 1)] = '\0';
}

}  // namespace

std::optional<backup_label> backup_started_from() {
  if (!label_is_read) read_backup_label();
  label_is_read = true;
  if (label_name[0] == '\0') return std::nullopt;
  return backup_label{label_name, label_timeline};
}

void forget_backup_label() noexcept { label_is_read = false; }

}  // namespace ql3::pg
