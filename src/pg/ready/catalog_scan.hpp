// Reads the system catalogs by their indexes. In a new session, planning the same reads as a query costs several times
// as much as all the rest of a dispatch.
//
// REQUIRES: everything here runs inside a leaf.
#pragma once

#include "pg/ready/scope.hpp"

extern "C" {
#include "catalog/indexing.h"
#include "catalog/pg_depend.h"
#include "catalog/pg_namespace.h"
#include "utils/fmgroids.h"
}

namespace ql3::pg {

// A catalog, one of its indexes, and the columns that the index begins with. Without an index, the catalog is scanned.
struct catalog_key {
  Oid catalog;
  Oid index;
  AttrNumber first;
  AttrNumber second = InvalidAttrNumber;
};

inline constexpr catalog_key schema_by_name{NamespaceRelationId, NamespaceNameIndexId, Anum_pg_namespace_nspname};
inline constexpr catalog_key columns_of{AttributeRelationId, AttributeRelidNumIndexId, Anum_pg_attribute_attrelid};
inline constexpr catalog_key dependents_of{DependRelationId, DependReferenceIndexId, Anum_pg_depend_refclassid,
                                           Anum_pg_depend_refobjid};

template <class Form>
struct catalog_row {
  HeapTuple tuple;
  TupleDesc descriptor;

  const Form* operator->() const { return static_cast<const Form*>(static_cast<void*>(GETSTRUCT(tuple))); }

  // A column of variable length. Absent if it is NULL.
  std::optional<Datum> value(int column, Oid type) const {
    bool null = false;
    Datum const found = checked_column(tuple, descriptor, column, type, &null);
    return null ? std::nullopt : std::optional(found);
  }

  // A column as its type prints it. nullptr if it is NULL.
  const char* printed(int column) const { return SPI_getvalue(tuple, descriptor, column); }
};

// Calls `each` for the rows that have these keys, in the order of the index. The row is valid only during the call.
template <class Form, class Each>
void each_catalog_row(Snapshot snapshot, const catalog_key& by, Datum first, Datum second, Each each) {
  Relation const table = table_open(by.catalog, AccessShareLock);
  TupleDesc const descriptor = RelationGetDescr(table);
  ScanKeyData keys[2];
  int count = 0;
  for (AttrNumber const column : {by.first, by.second}) {
    if (column == InvalidAttrNumber) break;
    bool const is_name = TupleDescAttr(descriptor, column - 1)->atttypid == NAMEOID;
    ScanKeyInit(&keys[count], column, BTEqualStrategyNumber, is_name ? F_NAMEEQ : F_OIDEQ, count == 0 ? first : second);
    ++count;
  }
  SysScanDesc const scan = systable_beginscan(table, by.index, OidIsValid(by.index), snapshot, count, keys);
  while (HeapTuple const tuple = systable_getnext(scan)) {
    CHECK_FOR_INTERRUPTS();
    each(catalog_row<Form>{tuple, descriptor});
  }
  systable_endscan(scan);
  table_close(table, AccessShareLock);
}

template <class Form, class Each>
void each_catalog_row(Snapshot snapshot, const catalog_key& by, Oid key, Each each) {
  each_catalog_row<Form>(snapshot, by, ObjectIdGetDatum(key), Datum(0), each);
}

template <class Each>
void each_relation_in(Snapshot snapshot, Oid schema, object_scope scope, Each each) {
  constexpr catalog_key by_schema{RelationRelationId, InvalidOid, Anum_pg_class_relnamespace};
  constexpr catalog_key by_name{RelationRelationId, ClassNameNspIndexId, Anum_pg_class_relname,
                                Anum_pg_class_relnamespace};
  if (scope.empty()) each_catalog_row<FormData_pg_class>(snapshot, by_schema, schema, each);
  for (std::string_view const name : scope)
    each_catalog_row<FormData_pg_class>(snapshot, by_name, CStringGetDatum(pnstrdup(name.data(), name.size())),
                                        ObjectIdGetDatum(schema), each);
}

template <class Each>
void each_function_in(Snapshot snapshot, Oid schema, object_scope scope, Each each) {
  constexpr catalog_key by_schema{ProcedureRelationId, InvalidOid, Anum_pg_proc_pronamespace};
  constexpr catalog_key by_name{ProcedureRelationId, ProcedureNameArgsNspIndexId, Anum_pg_proc_proname};
  if (scope.empty()) each_catalog_row<FormData_pg_proc>(snapshot, by_schema, schema, each);
  for (std::string_view const name : scope)
    each_catalog_row<FormData_pg_proc>(snapshot, by_name, CStringGetDatum(pnstrdup(name.data(), name.size())), Datum(0),
                                       [&](const auto& function) {
                                         if (function->pronamespace == schema) each(function);
                                       });
}

// Appends a copy of the value.
template <class T>
List* list_with(List* list, const T& value) {
  static_assert(std::is_trivially_destructible_v<T>);
  return lappend(list, new (palloc(sizeof(T))) T(value));
}

// Copies the values of a list that list_with() has made.
template <class T>
std::span<T> array_of(const List* list) {
  int const count = list_length(list);
  auto* const all = static_cast<T*>(palloc(sizeof(T) * static_cast<Size>(count)));
  for (int at = 0; at < count; ++at) new (&all[at]) T(*static_cast<const T*>(list_nth(list, at)));
  return {all, static_cast<std::size_t>(count)};
}

}  // namespace ql3::pg
