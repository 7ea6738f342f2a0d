// A Datum does not know its type, and reading it as another type can crash the server. These checks come before every
// read of a query result, a tuple or an argument (src/pg/README.md).
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

struct column_type {
  const char* name;
  Oid type;
};

// Whether a value of type `actual` is stored like one of type `wanted`, as a domain is, or varchar for text.
// REQUIRES: inside a leaf.
bool is_stored_as(Oid actual, Oid wanted);

// 42804 unless is_stored_as(). The message calls the value `noun` `number`, as in "column 2".
// REQUIRES: inside a leaf.
void require_type(Oid actual, Oid wanted, const char* noun, int number);
// The same for a column, counted from 1, which must also exist.
void require_column_type(TupleDesc descriptor, int column, Oid wanted);

// One column after that check, for tables that are rarely read. REQUIRES: inside a leaf.
Datum checked_column(HeapTuple row, TupleDesc descriptor, int column, Oid wanted, bool* null);
// The same for a column that must not be NULL.
Datum checked_column(TupleTableSlot* row, int column, Oid wanted);

[[noreturn]] void refuse_null_column();

}  // namespace ql3::pg
