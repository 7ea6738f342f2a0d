#include "pg/ready/secured_objects.hpp"

#include "pg/ready/catalog_scan.hpp"

extern "C" {
#include "utils/regproc.h"
}

namespace ql3::pg {

namespace {

// Everything here runs inside a leaf: server structures only.

constexpr catalog_key types_in{TypeRelationId, InvalidOid, Anum_pg_type_typnamespace};

std::span<const AclItem> items_of(const Acl* list) { return {ACL_DAT(list), static_cast<std::size_t>(ACL_NUM(list))}; }

void add_secured(List*& to, secured_object object, ObjectType type, std::optional<Datum> stored) {
  object.by_default = items_of(acldefault(type, object.owner));
  object.granted = stored ? items_of(DatumGetAclPCopy(*stored)) : object.by_default;
  if (object.target == nullptr) object.target = psprintf("ON %s", object.name);
  to = list_with(to, object);
}

void add_secured_relation(List*& to, Snapshot snapshot, const catalog_row<FormData_pg_class>& relation) {
  char const kind = relation->relkind;
  if (kind == RELKIND_INDEX || kind == RELKIND_PARTITIONED_INDEX || kind == RELKIND_COMPOSITE_TYPE) return;
  const char* const name = quote_qualified_identifier("ql3", NameStr(relation->relname));
  secured_object const whole{RelationRelationId, relation->oid, relation->relowner, name, nullptr, ACL_SELECT, {}, {}};
  add_secured(to, whole, kind == RELKIND_SEQUENCE ? OBJECT_SEQUENCE : OBJECT_TABLE,
              relation.value(Anum_pg_class_relacl, ACLITEMARRAYOID));
  each_catalog_row<FormData_pg_attribute>(snapshot, columns_of, relation->oid, [&](const auto& column) {
    std::optional<Datum> const stored = column.value(Anum_pg_attribute_attacl, ACLITEMARRAYOID);
    if (column->attisdropped || !stored) return;
    const char* const quoted_name = quote_identifier(NameStr(column->attname));
    secured_object part = whole;
    part.name = psprintf("column %s.%s", name, quoted_name);
    part.target = psprintf("(%s) ON %s", quoted_name, name);
    part.is_column = true;
    add_secured(to, part, OBJECT_COLUMN, stored);
  });
}

void add_secured_function(List*& to, const catalog_row<FormData_pg_proc>& function) {
  const char* const name = psprintf("function %s", format_procedure(function->oid));
  AclMode const read_only = function->provolatile == PROVOLATILE_VOLATILE ? ACL_NO_RIGHTS : ACL_EXECUTE;
  add_secured(to, {ProcedureRelationId, function->oid, function->proowner, name, nullptr, read_only, {}, {}},
              OBJECT_FUNCTION, function.value(Anum_pg_proc_proacl, ACLITEMARRAYOID));
}

// An array and a table's row type have no privileges of their own.
void add_secured_type(List*& to, const catalog_row<FormData_pg_type>& type) {
  if (OidIsValid(type->typelem)) return;
  if (OidIsValid(type->typrelid) && get_rel_relkind(type->typrelid) != RELKIND_COMPOSITE_TYPE) return;
  const char* const name = psprintf("type %s", quote_qualified_identifier("ql3", NameStr(type->typname)));
  add_secured(to, {TypeRelationId, type->oid, type->typowner, name, nullptr, ACL_USAGE, {}, {}}, OBJECT_TYPE,
              type.value(Anum_pg_type_typacl, ACLITEMARRAYOID));
}

}  // namespace

List* secured_objects(Snapshot snapshot, object_scope scope) {
  List* found = NIL;
  Oid schema = InvalidOid;
  each_catalog_row<FormData_pg_namespace>(
      snapshot, schema_by_name, CStringGetDatum("ql3"), Datum(0), [&](const auto& row) {
        schema = row->oid;
        add_secured(found, {NamespaceRelationId, schema, row->nspowner, "schema ql3", nullptr, ACL_USAGE, {}, {}},
                    OBJECT_SCHEMA, row.value(Anum_pg_namespace_nspacl, ACLITEMARRAYOID));
      });
  auto const add_relation = [&](const auto& relation) { add_secured_relation(found, snapshot, relation); };
  each_relation_in(snapshot, schema, scope, add_relation);
  each_function_in(snapshot, schema, scope, [&](const auto& function) { add_secured_function(found, function); });
  if (scope.empty())
    each_catalog_row<FormData_pg_type>(snapshot, types_in, schema,
                                       [&](const auto& type) { add_secured_type(found, type); });
  else each_relation_in(snapshot, schema, dispatch_views, add_relation);
  return found;
}

}  // namespace ql3::pg
