#include "pg/server/types.hpp"

#include "pg/server/compat.hpp"

extern "C" {
#include "parser/parse_coerce.h"
}

namespace ql3::pg {

bool is_stored_as(Oid actual, Oid wanted) {
  if (actual == wanted) return true;
  if (!OidIsValid(actual)) return false;
  if (IsBinaryCoercible(actual, wanted)) return true;
  Oid const actual_element = get_base_element_type(actual);
  Oid const wanted_element = get_element_type(wanted);
  return OidIsValid(actual_element) && OidIsValid(wanted_element) && IsBinaryCoercible(actual_element, wanted_element);
}

void require_type(Oid actual, Oid wanted, const char* noun, int number) {
  if (is_stored_as(actual, wanted)) return;
  ereport(ERROR, (errcode(ERRCODE_DATATYPE_MISMATCH),
                  errmsg("%s %d has type %s, but ql3 expects type %s", noun, number,
                         OidIsValid(actual) ? format_type_be(actual) : "none", format_type_be(wanted)),
                  errhint("Run ql3.ql3_ready() to check the installation. If it finds no fault, report a bug.")));
}

void require_column_type(TupleDesc descriptor, int column, Oid wanted) {
  bool const exists = column >= 1 && column <= descriptor->natts;
  require_type(exists ? TupleDescAttr(descriptor, column - 1)->atttypid : InvalidOid, wanted, "column", column);
}

Datum checked_column(HeapTuple row, TupleDesc descriptor, int column, Oid wanted, bool* null) {
  require_column_type(descriptor, column, wanted);
  return compat::column_of(row, column, descriptor, null);
}

Datum checked_column(TupleTableSlot* row, int column, Oid wanted) {
  require_column_type(row->tts_tupleDescriptor, column, wanted);
  bool null = false;
  Datum const value = slot_getattr(row, column, &null);
  if (null) elog(ERROR, "unexpected null value in a ql3 table");
  return value;
}

void refuse_null_column() { throw error(sqlstate::internal_error, "unexpected null value in a ql3 table"); }

}  // namespace ql3::pg
