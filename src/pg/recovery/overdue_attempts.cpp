#include "pg/recovery/overdue_attempts.hpp"

#include "pg/recovery/due_scan.hpp"
#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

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
