#include "pg/source/deferred_constraints.hpp"

extern "C" {
#include "catalog/pg_constraint.h"
}

namespace ql3::pg {

namespace {

// REQUIRES: inside a leaf.
bool violates_deferrable_constraint(const ErrorData* raised) {
  if (raised->schema_name == nullptr || raised->table_name == nullptr || raised->constraint_name == nullptr)
    return false;
  Oid const table = get_relname_relid(raised->table_name, get_namespace_oid(raised->schema_name, true));
  Oid const constraint = get_relation_constraint_oid(table, raised->constraint_name, true);
  HeapTuple const tuple = SearchSysCache1(CONSTROID, ObjectIdGetDatum(constraint));
  if (!HeapTupleIsValid(tuple)) return false;
  bool const is_deferrable = reinterpret_cast<Form_pg_constraint>(GETSTRUCT(tuple))->condeferrable;
  ReleaseSysCache(tuple);
  return is_deferrable;
}

}  // namespace

void reject_explicit_deferral() {
  throw error(sqlstate::active_sql_transaction,
              "a transition cannot defer constraints: they are checked after each statement",
              "Remove SET CONSTRAINTS from the transition, and order its statements so that each one satisfies the "
              "constraints.");
}

void explain_immediate_check(ErrorData* raised) {
  call([&] {
    if (!violates_deferrable_constraint(raised)) return;
    MemoryContext const before = MemoryContextSwitchTo(error_home::present());
    raised->message =
        psprintf("%s (in a transition, deferrable constraints are checked after each statement)", raised->message);
    MemoryContextSwitchTo(before);
  });
}

}  // namespace ql3::pg
