#include "pg/source/row_security.hpp"

#include "pg/source/inlining.hpp"

extern "C" {
#include "nodes/nodeFuncs.h"
#include "utils/acl.h"
#include "utils/plancache.h"
#include "utils/syscache.h"
}

namespace ql3::pg {

namespace {

bool is_true(const Node* condition) {
  if (!IsA(condition, Const)) return false;
  const auto* const value = reinterpret_cast<const Const*>(condition);
  return !value->constisnull && DatumGetBool(value->constvalue);
}

// What the rewriter adds for row security are conditions on a table. Answers the first such table through `found`.
bool find_policy(Node* node, void* found) {
  // Before 16 a walker is declared without its parameters.
  auto* const again = reinterpret_cast<bool (*)()>(reinterpret_cast<void*>(find_policy));
  if (node == nullptr) return false;
  if (IsA(node, Query)) return query_tree_walker(reinterpret_cast<Query*>(node), again, found, QTW_EXAMINE_RTES_BEFORE);
  if (!IsA(node, RangeTblEntry)) return expression_tree_walker(node, again, found);
  auto* const table = reinterpret_cast<RangeTblEntry*>(node);
  check_stack_depth();
  if (Query* const body = inlined_query(table)) return find_policy(reinterpret_cast<Node*>(body), found);
  ListCell* cell;
  foreach (cell, table->securityQuals) {
    if (is_true(static_cast<Node*>(lfirst(cell)))) continue;
    *static_cast<Oid*>(found) = table->relid;
    return true;
  }
  return false;
}

const char* quoted_name_in(std::string_view schema, std::string_view name) {
  return quote_qualified_identifier(pnstrdup(schema.data(), schema.size()), pnstrdup(name.data(), name.size()));
}

Oid relation_of(const source& from) {
  Oid const schema = get_namespace_oid(pnstrdup(from.schema.data(), from.schema.size()), true);
  return get_relname_relid(pnstrdup(from.name.data(), from.name.size()), schema);
}

// Adds the grantees of the access list in a column of a catalog row, and releases that row.
List* add_grantees(List* roles, SysCacheIdentifier cache, HeapTuple row, AttrNumber column) {
  if (row == nullptr) return roles;
  bool is_null = false;
  Datum const stored = SysCacheGetAttr(cache, row, column, &is_null);
  if (!is_null) {
    Acl* const list = DatumGetAclP(stored);
    for (int at = 0; at < ACL_NUM(list); ++at) roles = list_append_unique_oid(roles, ACL_DAT(list)[at].ai_grantee);
  }
  ReleaseSysCache(row);
  return roles;
}

// The roles other than its owner that have a privilege on the view or on a column, as a list for SQL.
const char* grantees_of(Oid view) {
  HeapTuple row = SearchSysCache1(RELOID, ObjectIdGetDatum(view));
  if (row == nullptr) return "";
  const auto* const form = reinterpret_cast<Form_pg_class>(GETSTRUCT(row));
  Oid const owner = form->relowner;
  int const columns = form->relnatts;
  List* roles = add_grantees(NIL, RELOID, row, Anum_pg_class_relacl);
  for (int column = 1; column <= columns; ++column)
    roles =
        add_grantees(roles, ATTNUM, SearchSysCacheAttNum(view, static_cast<int16>(column)), Anum_pg_attribute_attacl);
  const char* names = "";
  for (int at = 0; at < list_length(roles); ++at) {
    Oid const role = list_nth_oid(roles, at);
    if (role == owner) continue;
    names = psprintf("%s%s%s", names, *names == '\0' ? "" : ", ",
                     role == ACL_ID_PUBLIC ? "PUBLIC" : quote_identifier(GetUserNameFromId(role, false)));
  }
  return names;
}

}  // namespace

Oid table_with_policy(SPIPlanPtr plan) {
  return call([&] {
    Oid found = InvalidOid;
    ListCell* cell;
    foreach (cell, SPI_plan_get_plan_sources(plan)) {
      auto* const parsed = static_cast<CachedPlanSource*>(lfirst(cell));
      // invalItems has the functions that are not built in.
      if (!parsed->dependsOnRLS && parsed->invalItems == NIL) continue;
      ListCell* query;
      foreach (query, parsed->query_list)
        if (find_policy(static_cast<Node*>(lfirst(query)), &found)) return found;
    }
    return found;
  });
}

const char* row_security_advice(const source& from, const char* table_schema, const char* table) {
  // A preset's objects must keep the owner of the job table.
  if (from.name.starts_with("ql3_") && from.name.ends_with("_source"))
    return psprintf(
        "Let the application connect as a role that does not own the table. Once nothing relies on the policies as "
        "role %s, run: ALTER TABLE %s NO FORCE ROW LEVEL SECURITY; That role then sees the rows of every tenant. The "
        "statement locks the table until its open transactions have ended.",
        quote_identifier(pnstrdup(from.owner.data(), from.owner.size())), table);
  Oid const relation = relation_of(from);
  if (get_rel_relkind(relation) != RELKIND_VIEW)
    return "Attach a view of the table instead, which only ql3 uses. That view can have an owner that bypasses row "
           "security.";
  const char* const role =
      quote_identifier(psprintf("ql3_%.*s_owner", static_cast<int>(from.kind.size()), from.kind.data()));
  const char* const transition = from.transition_schema && from.transition_name
                                     ? psprintf(" ALTER FUNCTION %s OWNER TO %s;",
                                                quoted_name_in(*from.transition_schema, *from.transition_name), role)
                                     : "";
  const char* const view_schema = quote_identifier(pnstrdup(from.schema.data(), from.schema.size()));
  const char* const schemas =
      from.schema == table_schema ? view_schema : psprintf("%s, %s", quote_identifier(table_schema), view_schema);
  const char* const view = quoted_name_in(from.schema, from.name);
  const char* const users = grantees_of(relation);
  const char* const revocation = *users == '\0' ? "" : psprintf(" REVOKE ALL ON %s FROM %s CASCADE;", view, users);
  return psprintf(
      "If only ql3 uses the view, give it an owner that bypasses row security. As a superuser, run:%6$s "
      "CREATE ROLE %1$s NOLOGIN BYPASSRLS; GRANT USAGE ON SCHEMA %2$s TO %1$s; GRANT SELECT, UPDATE ON %3$s TO %1$s; "
      "ALTER VIEW %4$s OWNER TO %1$s;%5$s Grant that role whatever else the source uses, and attach the source again. "
      "Any role that may read the view then sees the jobs of every tenant.%7$s",
      role, schemas, table, view, transition, revocation,
      *users == '\0' ? "" : psprintf(" The first statement therefore takes the view away from %s.", users));
}

}  // namespace ql3::pg
