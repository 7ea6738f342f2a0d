// What keeps dispatch from permitting any action.
#pragma once

#include "cli/oncall/query.hpp"

namespace ql3::cli::oncall {

struct Halt {
  std::string uuid;  // empty after a promotion or a restore, which needs a confirmation instead
  std::string cause;
  std::string reason;
  std::string author;
  std::string
      since;  // in UTC; after a promotion or a restore, the time since which records can be missing
  Seconds age;
  bool stops_new_requests = true;  // those of ql3_new_request

  bool is_manual() const { return !uuid.empty(); }
  // "by alice at 2027-01-01 10:00:00 UTC", or the cause of one that is not manual.
  std::string origin() const;
};

// Manual halts come first, and then the latest.
inline constexpr const char* halts_query =
    "SELECT halt, cause, reason, actor,"
    " pg_catalog.to_char(since AT TIME ZONE 'UTC', 'YYYY-MM-DD HH24:MI:SS') AS began,"
    " EXTRACT(epoch FROM pg_catalog.statement_timestamp() - since)::bigint AS age,"
    // The view has this column once the extension is updated.
    " coalesce(pg_catalog.to_jsonb(h) ->> 'stops_new_requests'::text, 'true')::boolean AS stops_all"
    " FROM ql3.dispatch_halted AS h ORDER BY halt IS NULL, since DESC, halt";

// Every halt in force. Throws StoreError.
std::vector<Halt> read_halts(Connection& connection);

inline constexpr const char* halt_statement = "SELECT ql3.ql3_halt_dispatch($1::text)";
inline constexpr const char* unhalt_statement =
    "SELECT ql3.ql3_unhalt_dispatch($1::uuid, $2::text)";

// A manual halt may be the only guard after the restore of a snapshot.
inline constexpr const char* unhalt_consequence =
    "actions that ql3 has no record of, as after a restored snapshot, can then run again";

// A sentence about a halt that outlasts the end of another.
std::string still_halted_text(const Halt& halt);

}  // namespace ql3::cli::oncall
