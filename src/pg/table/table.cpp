#include "pg/table/table.hpp"

#include <algorithm>

#include "pg/server/compat.hpp"
#include "pg/server/extension.hpp"
#include "pg/server/statement.hpp"

extern "C" {
#include "catalog/indexing.h"
}

namespace ql3::pg {

namespace {

// Everything here runs inside a leaf: server structures only.

// What a crash would empty proves nothing: an action would be sent again.
void check_logged(Relation table) {
  if (table->rd_rel->relpersistence == RELPERSISTENCE_PERMANENT) return;
  const char* const name = RelationGetRelationName(table);
  ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
                  errmsg("table \"%s\" of ql3 is unlogged: a crash would empty it", name),
                  errhint("ALTER TABLE ql3.%s SET LOGGED.", name)));
}

bool lock_version(Relation table, ItemPointer at, Snapshot snapshot, TupleTableSlot* slot) {
  TM_FailureData failed;
  std::uint8_t const flags = IsolationUsesXactSnapshot() ? 0 : TUPLE_LOCK_FLAG_FIND_LAST_VERSION;
  switch (table_tuple_lock(table, at, snapshot, slot, GetCurrentCommandId(false), LockTupleNoKeyExclusive, LockWaitSkip,
                           flags, &failed)) {
    case TM_Ok: return true;
    case TM_WouldBlock:
    case TM_SelfModified:
    case TM_Invisible: return false;
    case TM_Updated:
    case TM_Deleted:
      if (IsolationUsesXactSnapshot())
        ereport(ERROR, (errcode(ERRCODE_T_R_SERIALIZATION_FAILURE),
                        errmsg("could not serialize access due to concurrent update")));
      return false;
    default: elog(ERROR, "a row of \"%s\" could not be locked", RelationGetRelationName(table));
  }
  pg_unreachable();
}

// Hands the rows with this key to `each` until it says no.
template <class Each>
void walk(Relation table, Relation index, Snapshot snapshot, TupleTableSlot* slot, const index_keys& key,
          ScanDirection direction, Each each) {
  ScanKeyData keys[index_keys::capacity];
  key.into(keys);
  IndexScanDesc const scan = compat::index_begin(table, index, snapshot, key.count());
  index_rescan(scan, keys, key.count(), nullptr, 0);
  while (index_getnext_slot(scan, direction, slot) && each()) {
  }
  index_endscan(scan);
}

}  // namespace

void require_columns(Relation table, const own_table::description& what) {
  for (int at = 0; at < what.column_count; ++at) {
    const column_type& wanted = what.columns[at];
    const FormData_pg_attribute* const found = at < table->rd_att->natts ? TupleDescAttr(table->rd_att, at) : nullptr;
    if (found == nullptr || found->attisdropped || strcmp(NameStr(found->attname), wanted.name) != 0)
      ereport(
          ERROR,
          (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
           errmsg("the tables of ql3 are not as installed: \"%s\" has no column \"%s\" in its place", what.name,
                  wanted.name),
           errhint("Run ql3.ql3_ready() to list the differences. Undo them, or restore a dump into a new database.")));
    // cppcheck-suppress nullPointerRedundantCheck ; ereport(ERROR) does not return
    if (found->atttypid != wanted.type && !is_stored_as(found->atttypid, wanted.type))
      ereport(
          ERROR,
          (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE),
           errmsg("the tables of ql3 are not as installed: column \"%s\" of \"%s\" has type %s instead of %s",
                  wanted.name, what.name, format_type_be(found->atttypid), format_type_be(wanted.type)),
           errhint("Run ql3.ql3_ready() to list the differences. Undo them, or restore a dump into a new database.")));
  }
}

namespace {

// The first row by this index of a catalog as it is committed now, past the caches.
template <class Read>
void read_catalog(Oid catalog, Oid by, ScanKeyData* keys, int count, Snapshot now, Read read) {
  Relation const table = table_open(catalog, AccessShareLock);
  SysScanDesc const scan = systable_beginscan(table, by, true, now, count, keys);
  HeapTuple const row = systable_getnext(scan);
  if (HeapTupleIsValid(row)) read(GETSTRUCT(row));
  systable_endscan(scan);
  table_close(table, AccessShareLock);
}

// The valid index that has this name, or none. REINDEX CONCURRENTLY gives the name to another index in one commit, and
// the sessions are told of it a moment later.
Oid valid_index(const char* name) {
  Oid found = InvalidOid;
  bool is_valid = false;
  Snapshot const now = RegisterSnapshot(GetLatestSnapshot());
  ScanKeyData keys[2];
  ScanKeyInit(&keys[0], Anum_pg_class_relname, BTEqualStrategyNumber, F_NAMEEQ, CStringGetDatum(name));
  ScanKeyInit(&keys[1], Anum_pg_class_relnamespace, BTEqualStrategyNumber, F_OIDEQ,
              ObjectIdGetDatum(get_namespace_oid("ql3", false)));
  read_catalog(RelationRelationId, ClassNameNspIndexId, keys, 2, now,
               [&](void* row) { found = static_cast<Form_pg_class>(row)->oid; });
  ScanKeyInit(&keys[0], Anum_pg_index_indexrelid, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(found));
  read_catalog(IndexRelationId, IndexRelidIndexId, keys, 1, now,
               [&](void* row) { is_valid = static_cast<Form_pg_index>(row)->indisvalid; });
  UnregisterSnapshot(now);
  return is_valid ? found : InvalidOid;
}

}  // namespace

Relation open_index_of_ours(const char* name, LOCKMODE lock) {
  Oid const found = member_of_ours(name);
  Relation const index = index_open(found, lock);
  if (index->rd_index->indisvalid) return index;
  Oid const valid = valid_index(name);
  if (!OidIsValid(valid))
    ereport(ERROR, (errcode(ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE), errmsg("index \"%s\" is not valid", name),
                    errhint("Rebuild it with REINDEX INDEX ql3.%s.", name)));
  if (valid == found) return index;
  index_close(index, lock);
  return index_open(valid, lock);
}

index_keys& index_keys::add(Oid type, Oid collation, RegProcedure equal, Datum value) {
  Assert(count_ < capacity);
  keys_[count_++] = {type, collation, equal, value};
  return *this;
}
index_keys& index_keys::text(std::string_view value) {
  return add(TEXTOID, C_COLLATION_OID, F_TEXTEQ, text_datum(value));
}
index_keys& index_keys::digest(const unsigned char* value) {
  return add(BYTEAOID, InvalidOid, F_BYTEAEQ, bytea_datum(value, digest_size));
}
index_keys& index_keys::number32(std::int32_t value) {
  return add(INT4OID, InvalidOid, F_INT4EQ, Int32GetDatum(value));
}
index_keys& index_keys::uuid(Datum value) { return add(UUIDOID, InvalidOid, F_UUID_EQ, value); }

void index_keys::into(ScanKeyData* keys) const {
  for (int at = 0; at < count_; ++at)
    ScanKeyEntryInitialize(&keys[at], 0, static_cast<AttrNumber>(at + 1), BTEqualStrategyNumber, keys_[at].type,
                           keys_[at].collation, keys_[at].equal, keys_[at].value);
}

HeapTuple own_table::copy_of(TupleTableSlot* slot) {
  HeapTuple const copy = ExecCopySlotHeapTuple(slot);
  copy->t_self = slot->tts_tid;
  ExecClearTuple(slot);
  return copy;
}

void own_table::open(const description& what, LOCKMODE lock, ResourceOwner owner) {
  what_ = &what;
  lock_ = lock;
  owner_ = owner;
  table_ = call([&] {
    Relation const table = table_open(member_of_ours(what.name), lock);
    key_ = open_index_of_ours(what.key_index, lock);
    require_columns(table, what);
    check_logged(table);
    if (is_in_subtransaction()) {
      for (Relation const each : {table, key_}) {
        under_owner([&] { (void)relation_open(RelationGetRelid(each), lock); });
        relation_close(each, lock);
      }
    }
    under_owner([&] { read_slot_ = table_slot_create(table, nullptr); });
    return table;
  });
  can_write_ = false;
  is_kept_ = false;
  has_replaced_ = false;
}

void own_table::close() {
  call([&] {
    if (can_write_ && plain_) {
      ExecDropSingleTupleTableSlot(write_slot_);
      ExecCloseIndices(target_);
      FreeExecutorState(estate_);
    }
    ExecDropSingleTupleTableSlot(read_slot_);
    index_close(key_, lock_to_release());
    table_close(table_, lock_to_release());
  });
  table_ = nullptr;
}

HeapTuple own_table::lock_in_leaf(ItemPointer at, Snapshot snapshot) {
  is_kept_ = true;
  return lock_version(table_, at, snapshot, read_slot_) ? copy_of(read_slot_) : nullptr;
}

HeapTuple own_table::find(Snapshot snapshot, const char* index, const index_keys& key, row_test wanted, pick which,
                          int column) {
  return call([&] {
    HeapTuple found = nullptr;
    std::int32_t best = 0;
    Relation const by = open_index_of_ours(index, lock_);
    ScanDirection const direction = which == pick::last ? BackwardScanDirection : ForwardScanDirection;
    walk(table_, by, snapshot, read_slot_, key, direction, [&] {
      CHECK_FOR_INTERRUPTS();
      if (wanted != nullptr && !wanted(read_slot_)) return true;
      if (which == pick::least || which == pick::most) {
        std::int32_t const here = DatumGetInt32(checked_column(read_slot_, column, INT4OID));
        if (found != nullptr && (which == pick::least ? here >= best : here <= best)) return true;
        best = here;
        found = copy_of(read_slot_);
        return true;
      }
      found = copy_of(read_slot_);
      return false;
    });
    ExecClearTuple(read_slot_);
    index_close(by, lock_);
    return found;
  });
}

int own_table::count(Snapshot snapshot, const char* index, const index_keys& key, row_test wanted, int most) {
  return call([&] {
    int found = 0;
    Relation const by = open_index_of_ours(index, lock_);
    walk(table_, by, snapshot, read_slot_, key, ForwardScanDirection, [&] {
      CHECK_FOR_INTERRUPTS();
      return (wanted != nullptr && !wanted(read_slot_)) || ++found < most;
    });
    ExecClearTuple(read_slot_);
    index_close(by, lock_);
    return found;
  });
}

HeapTuple own_table::find(Snapshot snapshot, std::string_view kind, std::string_view id) {
  index_keys const key = index_keys().text(kind).text(id);
  return call([&] {
    HeapTuple found = nullptr;
    walk(table_, key_, snapshot, read_slot_, key, ForwardScanDirection, [&] {
      found = copy_of(read_slot_);
      return false;
    });
    return found;
  });
}

// REQUIRES: inside a leaf. `each` finds the row in the slot.
template <class Each>
void own_table::each_found(Snapshot snapshot, const row_name* names, int count, Each each) {
  auto text = [](std::string_view value) {
    return PointerGetDatum(cstring_to_text_with_len(value.data(), static_cast<int>(value.size())));
  };
  ScanKeyData keys[2];
  IndexScanDesc const scan = compat::index_begin(table_, key_, snapshot, 2);
  for (int at = 0; at < count; ++at) {
    CHECK_FOR_INTERRUPTS();
    const row_name& name = names[at];
    if (at == 0 || name.kind != names[at - 1].kind)
      ScanKeyEntryInitialize(&keys[0], 0, 1, BTEqualStrategyNumber, TEXTOID, C_COLLATION_OID, F_TEXTEQ,
                             text(name.kind));
    ScanKeyEntryInitialize(&keys[1], 0, 2, BTEqualStrategyNumber, TEXTOID, C_COLLATION_OID, F_TEXTEQ, text(name.id));
    index_rescan(scan, keys, 2, nullptr, 0);
    if (index_getnext_slot(scan, ForwardScanDirection, read_slot_)) each(at);
  }
  ExecClearTuple(read_slot_);
  index_endscan(scan);
}

HeapTuple own_table::peek(const row_name& name, bool& is_changing) {
  is_changing = false;
  return call([&] {
    HeapTuple found = nullptr;
    SnapshotData dirty;
    InitDirtySnapshot(dirty);
    each_found(&dirty, &name, 1, [&](int) {
      is_changing = TransactionIdIsValid(dirty.xmin) || TransactionIdIsValid(dirty.xmax);
      if (!is_changing) found = copy_of(read_slot_);
    });
    return found;
  });
}

HeapTuple own_table::find_and_lock(Snapshot snapshot, const row_name& name) {
  return call([&] {
    HeapTuple row = nullptr;
    each_found(snapshot, &name, 1, [&](int) {
      ItemPointerData found = read_slot_->tts_tid;
      row = lock_in_leaf(&found, snapshot);
    });
    return row;
  });
}

void own_table::find_all(Snapshot snapshot, const row_name* names, int count, HeapTuple* rows) {
  call([&] {
    std::fill_n(rows, count, nullptr);
    each_found(snapshot, names, count, [&](int at) { rows[at] = copy_of(read_slot_); });
  });
}

lock_result own_table::lock_found(HeapTuple row, lock_wait policy) {
  return call([&] {
    TM_FailureData failed;
    // Without a look for later versions: whoever changed the row decides anew whether it is to be locked.
    TM_Result const done =
        table_tuple_lock(table_, &row->t_self, GetActiveSnapshot(), read_slot_, GetCurrentCommandId(false),
                         LockTupleNoKeyExclusive, policy == lock_wait::wait ? LockWaitBlock : LockWaitSkip, 0, &failed);
    ExecClearTuple(read_slot_);
    switch (done) {
      case TM_Ok: is_kept_ = true; return lock_result::locked;
      case TM_Updated:
      case TM_Deleted:
      case TM_SelfModified:
      case TM_Invisible: return lock_result::changed;
      case TM_WouldBlock: return lock_result::busy;
      default: elog(ERROR, "a row of \"%s\" could not be locked", RelationGetRelationName(table_));
    }
    pg_unreachable();
  });
}

Snapshot fresh_snapshot() {
  return call([] {
    // In a parallel plan nothing can have been written by now, and the server refuses to count.
    if (!IsInParallelMode()) CommandCounterIncrement();
    return RegisterSnapshot(GetTransactionSnapshot());
  });
}

Snapshot latest_snapshot() {
  return call([] {
    CommandCounterIncrement();
    return RegisterSnapshot(GetLatestSnapshot());
  });
}

void release_snapshot(Snapshot snapshot) {
  call([&] { UnregisterSnapshot(snapshot); });
}

}  // namespace ql3::pg
