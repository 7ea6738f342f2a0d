// Looks up a batch of (kind, id) keys in one index range scan instead of one descent per key.
//
// The jobs of a batch often have neighboring ids. If they do not, the scan gives up after a number of entries that is
// proportional to the batch, and the caller looks up the remaining keys one by one.
#pragma once

#include "pg/table/table.hpp"

namespace ql3::pg {

// For each key, true if the index has no entry for it: no row is committed or has been inserted by an open transaction.
// False means that a row may exist.
bounded<bool> absent_keys(own_table& table, const bounded<own_table::row_name>& names);

// The same as own_table::find_all(). REQUIRES: an MVCC snapshot.
void find_batch(own_table& table, Snapshot snapshot, const bounded<own_table::row_name>& names, HeapTuple* rows);

}  // namespace ql3::pg
