// One of our own tables, read by its indexes, whatever the planner would think, and written with the executor's own
// functions, without a plan for each row.
//
// A table on which somebody has put a trigger, a rule, row security or a column is written by statements instead.
#pragma once

#include "pg/server/values.hpp"

namespace ql3::pg {

// What a write sets, of the columns that are ours: by column number from 1.
class changes {
 public:
  static constexpr int capacity = 24;
  changes& set(int column, Datum value) {
    values[column - 1] = value;
    nulls[column - 1] = false;
    replaced[column - 1] = true;
    return *this;
  }
  changes& text(int column, const std::optional<std::string_view>& value) {
    return value ? set(column, text_datum(*value)) : clear(column);
  }
  changes& time(int column, const std::optional<instant>& value) {
    return value ? set(column, time_datum(*value)) : clear(column);
  }
  changes& number(int column, std::int64_t value) { return set(column, number_datum(value)); }
  changes& number32(int column, std::int32_t value) { return set(column, Int32GetDatum(value)); }
  changes& digest(int column, const unsigned char* value) { return set(column, bytea_datum(value, digest_size)); }
  changes& clear(int column) {
    nulls[column - 1] = true;
    replaced[column - 1] = true;
    return *this;
  }
  Datum values[capacity]{};
  bool nulls[capacity]{};
  bool replaced[capacity]{};
};

// A value for each column that the table has, dropped ones too, in the memory of the call.
struct row_values {
  explicit row_values(TupleDesc descriptor)
      : values(static_cast<Datum*>(palloc(sizeof(Datum) * static_cast<Size>(descriptor->natts)))),
        nulls(static_cast<bool*>(palloc(sizeof(bool) * static_cast<Size>(descriptor->natts)))) {}
  Datum* values;
  bool* nulls;
};

enum class lock_wait { skip, wait };

// What became of a row that was found without a lock, when it was to be locked.
enum class lock_result { locked, changed, busy };

// Equality on the first columns of an index of ours. Texts are in collation "C".
class index_keys {
 public:
  static constexpr int capacity = 3;
  index_keys& text(std::string_view value);
  index_keys& digest(const unsigned char* value);
  index_keys& uuid(Datum value);
  index_keys& number32(std::int32_t value);
  int count() const noexcept { return count_; }
  // REQUIRES: inside a leaf.
  void into(ScanKeyData* keys) const;

 private:
  struct key {
    Oid type;
    Oid collation;
    RegProcedure equal;
    Datum value;
  };
  index_keys& add(Oid type, Oid collation, RegProcedure equal, Datum value);
  key keys_[capacity];
  int count_ = 0;
};

// Which rows of a scan are wanted; runs inside a leaf.
using row_test = bool (*)(TupleTableSlot*);

// Everything here is the server's and made in the memory of the session; nothing has a destructor: after an error the
// abort of the (sub)transaction closes what is open.
class own_table {
 public:
  // `columns` are those that the table must begin with, in order (55000 otherwise); the first `key_columns` of them
  // tell a row apart.
  struct description {
    const char* name;
    const char* key_index;
    const column_type* columns;
    int column_count;
    int key_columns;
  };

  // `lock` on it and on the indexes it is read by: RowExclusiveLock before anything is written or locked. Kept to the
  // end of the transaction where something was. What it opens, now and later, belongs to `owner`: it stays open when a
  // subtransaction ends.
  void open(const description& what, LOCKMODE lock, ResourceOwner owner);
  void close();
  bool is_open() const noexcept { return table_ != nullptr; }
  // Has this call replaced or removed a row that a rollback would bring back?
  bool has_replaced() const noexcept { return has_replaced_; }
  Relation relation() const noexcept { return table_; }
  Relation key_index() const noexcept { return key_; }
  TupleTableSlot* slot() const noexcept { return read_slot_; }

  // The first row with this key that is wanted (nullptr: each is), as the snapshot sees it; nullptr: none. With a
  // `column` (integer), the one that has least or most in it, whatever their order.
  enum class pick { first, last, least, most };
  HeapTuple find(Snapshot snapshot, const char* index, const index_keys& key, row_test wanted = nullptr,
                 pick which = pick::first, int column = 0);
  // How many rows with this key are wanted, at most `most`.
  int count(Snapshot snapshot, const char* index, const index_keys& key, row_test wanted, int most);
  // The row with this key, for tables whose key index is (kind, id).
  HeapTuple find(Snapshot snapshot, std::string_view kind, std::string_view id);
  // Those of a page in the order given, by one scan.
  struct row_name {
    std::string_view kind;
    std::string_view id;
  };
  void find_all(Snapshot snapshot, const row_name* names, int count, HeapTuple* rows);
  // The row as it is committed now; nullptr also while another transaction is writing it: then `is_changing`.
  HeapTuple peek(const row_name& name, bool& is_changing);
  // Locks a row (FOR NO KEY UPDATE) and answers its newest version, or nullptr: gone, or another has it. 40001 above
  // READ COMMITTED when it changed since. REQUIRES: inside a leaf.
  HeapTuple lock_in_leaf(ItemPointer at, Snapshot snapshot);
  HeapTuple find_and_lock(Snapshot snapshot, const row_name& name);
  // Locks a row that was found, as it was found: one that changed since leaves no lock behind, and no transaction id.
  // Waits at most for the session's lock timeout (55P03), or answers `busy`.
  lock_result lock_found(HeapTuple row, lock_wait policy);

  // Each answers the row as written, for a further write in this call. 55000 when somebody's trigger or rule kept it
  // from being written.
  HeapTuple insert(const changes& values);
  // Several rows with fewer records of WAL.
  void insert_all(const changes* rows, int count);
  // A row that was read under a lock of another kind than its own: these wait for whoever has the row, at most for the
  // session's lock timeout (55P03); 40001 when they changed it.
  HeapTuple update(HeapTuple before, const changes& to);
  void remove(HeapTuple row);

 private:
  template <class Each>
  void each_found(Snapshot snapshot, const row_name* names, int count, Each each);
  LOCKMODE lock_to_release() const noexcept { return is_kept_ ? NoLock : lock_; }
  bool is_in_subtransaction() const noexcept { return CurrentResourceOwner != owner_; }
  // REQUIRES: inside a leaf. After an error the abort puts the present owner back. The rollback of a subtransaction
  // does not close what `body` has opened, so in one, take its locks and make its checks first.
  template <class Body>
  void under_owner(Body&& body) {
    ResourceOwner const present = std::exchange(CurrentResourceOwner, owner_);
    body();
    CurrentResourceOwner = present;
  }
  void prepare_writes();
  // The row of these values in `slot`: what is generated is made, and all constraints are tested. Frees `all`.
  // REQUIRES: inside a leaf.
  void fill(TupleTableSlot* slot, const row_values& all);
  static HeapTuple copy_of(TupleTableSlot* slot);
  HeapTuple by_statement(const char* verb, HeapTuple before, const changes& to);

  const description* what_;
  LOCKMODE lock_;
  ResourceOwner owner_;
  Relation table_ = nullptr;
  Relation key_;
  TupleTableSlot* read_slot_;
  TupleTableSlot* write_slot_;
  EState* estate_;
  ResultRelInfo* target_;
  bool can_write_;
  bool is_kept_;  // something was written or locked
  bool has_replaced_;
  bool plain_;
};

// 55000 unless the table begins with these columns, of these types. REQUIRES: inside a leaf.
void require_columns(Relation table, const own_table::description& what);

// An index of ours, fit to be read: 55000 when it is not valid. REQUIRES: inside a leaf.
Relation open_index_of_ours(const char* name, LOCKMODE lock);

// The number of the next row of a table with an identity column. REQUIRES: open.
std::int64_t next_identity(Relation table, AttrNumber column);

// A new snapshot, registered until the release. In READ COMMITTED it sees what is committed by now.
Snapshot fresh_snapshot();
// The same in any isolation level.
Snapshot latest_snapshot();
void release_snapshot(Snapshot snapshot);

// Called once from _PG_init.
void define_table_settings();

}  // namespace ql3::pg
