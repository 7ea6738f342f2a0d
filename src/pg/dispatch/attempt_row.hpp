// An attempt as ql3.dispatches and ql3.dispatch_tombstones both know it.
#pragma once

#include "pg/server/arguments.hpp"

namespace ql3::pg {

struct item_digests {
  unsigned char request[digest_size];
  unsigned char item[digest_size];  // of both together
};

struct item_name {
  std::string_view request_uid;
  std::string_view item;
  // Made when a tombstone is first asked for, in the memory of the call.
  mutable const item_digests* digests = nullptr;
};

// Views lie in `row`, of a tombstone too.
struct attempt_row {
  HeapTuple row;
  uuid_value attempt;
  std::int32_t attempt_no;
  std::optional<std::string_view> action;
  std::optional<Datum> arguments;  // jsonb
  std::string_view writer;
  const unsigned char* token_digest;
  const unsigned char* permit_digest;  // nullptr when none was given
  uuid_value lineage;
  instant claimed_at;
  std::optional<instant> permitted_at;
  std::int64_t observe_after;
  instant observe_at;
  std::optional<instant> concluded_at;
  std::optional<std::string_view> detail;
  attempt_facts facts;  // own_lineage is filled in by whoever knows the live one
  bool is_tombstone;    // pruned: facts, writer, token and times only
};

// Its caller stored unknown as it was cancelled.
bool is_interrupted(const attempt_row& row);
bool may_still_run(const attempt_row& row);
// ql3 dispatch was stopped before its program ended, and no time limit applies to that program.
bool is_left_running(const attempt_row& row);
// Its caller stored unknown less than observe_after before `clock`. Returns when that time ends.
std::optional<instant> awaited_check(const attempt_row& row, instant clock);
// Replaces the detail, but keeps the marks of an interrupted caller.
void set_detail(attempt_row& row, std::string_view detail);
std::string_view marked_as_interrupted(std::optional<std::string_view> detail);

// What an item is: the identity of its first attempt that has one.
struct identity {
  std::string_view action;
  Datum arguments;  // jsonb
};
// Of action and arguments, equal where jsonb calls the arguments equal.
void identity_digest(const identity& what, unsigned char (&digest)[digest_size]);

void digest_request(std::string_view request_uid, unsigned char (&digest)[digest_size]);
const item_digests& digests_of(const item_name& name);

// Words and values of a fact as the tables have them. XX000 for a word this library does not know.
fact fact_of(const std::optional<std::string_view>& word);
std::optional<std::string_view> word_of(const fact& value);

identity read_identity(const arguments& given, int action_position, int arguments_position);
item_name read_item(const arguments& given);
// 22023 for another word; not_sent only where it is allowed. The hint for a caller also lists "interrupted".
outcome read_outcome(std::string_view word, bool not_sent_allowed, bool is_by_caller = false);

}  // namespace ql3::pg
