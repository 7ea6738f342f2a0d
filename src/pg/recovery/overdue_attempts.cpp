#include "pg/recovery/overdue_attempts.hpp"

#include <algorithm>

#include "pg/recovery/due_scan.hpp"
#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

// The third condition is visible_attempts::has. OFFSET keeps the planner from hashing all controls.
constinit statement own_overdue{
    "SELECT d.attempt::text, d.observe_at FROM ql3.dispatches AS d"
    " WHERE state = 'claimed' AND observe_at <= $1 AND (observe_at, attempt) > ($2, $3::uuid)"
    "   AND (substr(attempt::text, 15, 1) <> '8' OR right(attempt::text, 12) = ANY ($4))"
    "   AND NOT ($6 IS NOT NULL AND EXISTS (SELECT FROM ql3.run_recovery_controls AS c"
    "             WHERE c.kind = 'dispatch' AND c.id = d.attempt::text AND c.state <> 'resolved'"
    "               AND (c.due_at >= $6) IS NOT FALSE OFFSET 0))"
    " ORDER BY d.observe_at, d.attempt LIMIT $5",
    TIMESTAMPTZOID,
    TIMESTAMPTZOID,
    TEXTOID,
    TEXTARRAYOID,
    INT8OID,
    TIMESTAMPTZOID};

// A search passes every attempt that already waits for a check, and no cursor is stored for a role. So a session
// resumes where its last search found work. An attempt that commits late can appear before that place, so
// the whole search is repeated: each time if it is cheap, and otherwise as often as this rate allows, or every minute.
constexpr std::int64_t buffers_per_second = 300;
constexpr std::int64_t pause_max = 60 * one_second;
struct {
  Oid role;
  instant from;
  instant whole_at;
  std::int64_t pause;  // after whole_at
} last_search;

std::int64_t buffers_used() { return pgBufferUsage.shared_blks_hit + pgBufferUsage.shared_blks_read; }

rows own_overdue_after(instant time, std::string_view id, const visible_attempts& mine, int limit,
                       std::optional<instant> due_from) {
  params to = params().time(statement_time()).time(time).text(id).add(mine.marks()).number(limit);
  return own_overdue.run(due_from ? to.time(*due_from) : to.null(), 0, sight::stable);
}

rows resume_search(const visible_attempts& mine, int limit, instant due_from) {
  instant const now = statement_time();
  bool const resumes =
      last_search.role == mine.role() && now >= last_search.whole_at && now - last_search.whole_at < last_search.pause;
  std::int64_t const before = buffers_used();
  rows found = own_overdue_after(resumes ? last_search.from : instant_min, uuid_text({}), mine, limit, due_from);
  if (!resumes) {
    std::int64_t const pause = (buffers_used() - before) / buffers_per_second * one_second;
    last_search = {mine.role(), now, now, std::min(pause, pause_max)};
  }
  // Most late commits are late by less than a second.
  last_search.from = std::min(found.empty() ? now : found.time(0, 2), now - one_second);
  return found;
}

// REQUIRES: inside a leaf.
bool may_have_entry_until(Relation table, Relation index, instant time) {
  if (!index->rd_index->indisvalid || index->rd_opcintype[0] != TIMESTAMPTZOID) return true;
  ScanKeyData key;
  ScanKeyInit(&key, 1, BTLessEqualStrategyNumber, timestamptz_le, TimestampTzGetDatum(time));
  IndexScanDesc const scan = compat::index_begin(table, index, SnapshotAny, 1);
  index_rescan(scan, &key, 1, nullptr, 0);
  bool const found = index_getnext_tid(scan, ForwardScanDirection) != nullptr;
  index_endscan(scan);
  return found;
}

}  // namespace

listed_rows own_overdue_attempts(source_reader& from, const visible_attempts& mine, const place& after, int limit,
                                 std::optional<instant> due_from) {
  // The search and the lookups share a new snapshot. Otherwise a late outcome could end or move an attempt between
  // them, and callers take a short list for the last one. After an error, the rollback pops it.
  call([] {
    CommandCounterIncrement();
    PushActiveSnapshot(GetTransactionSnapshot());
  });
  rows const found = !after.at_start() ? own_overdue_after(after.lost_at, after.id_text(), mine, limit, due_from)
                     : due_from        ? resume_search(mine, limit, *due_from)
                                       : own_overdue_after(instant_min, uuid_text({}), mine, limit, due_from);
  listed_rows listed;
  for (int at = 0; at < found.size();) {
    bounded<wanted_row> wanted;
    while (at < found.size() && wanted.size() < wanted.capacity())
      wanted.push_back({keep_text(found.text(at++, 1)), {}, false, {}});
    from.look_up(wanted.data(), static_cast<int>(wanted.size()), sight::stable);
    for (const wanted_row& each : wanted)
      if (each.listed) listed.push_back(each.now);
  }
  call([] { PopActiveSnapshot(); });
  return listed;
}

bool may_have_overdue_attempts() {
  return call([] {
    Oid const table_id = member_of_ours("dispatches");
    if (!ConditionalLockRelationOid(table_id, AccessShareLock)) return true;
    Relation const table = table_open(table_id, NoLock);
    Oid const index_id = get_relname_relid("dispatches_observe_idx", RelationGetNamespace(table));
    bool found = true;
    if (OidIsValid(index_id) && ConditionalLockRelationOid(index_id, AccessShareLock)) {
      Relation const index = index_open(index_id, NoLock);
      found = may_have_entry_until(table, index, statement_time());
      index_close(index, AccessShareLock);
    }
    table_close(table, AccessShareLock);
    return found;
  });
}

}  // namespace ql3::pg
