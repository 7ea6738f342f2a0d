#include "pg/source/row_security.hpp"

#include "pg/source/inlining.hpp"

extern "C" {
#include "nodes/nodeFuncs.h"
#include "utils/plancache.h"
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

bool is_view_source(const source& from) {
  Oid const schema = get_namespace_oid(pnstrdup(from.schema.data(), from.schema.size()), true);
  return get_rel_relkind(get_relname_relid(pnstrdup(from.name.data(), from.name.size()), schema)) == RELKIND_VIEW;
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
  if (!is_view_source(from))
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
  return psprintf(
      "If only ql3 uses the view, give it an owner that bypasses row security. As a superuser, run: "
      "CREATE ROLE %1$s NOLOGIN BYPASSRLS; GRANT USAGE ON SCHEMA %2$s TO %1$s; GRANT SELECT, UPDATE ON %3$s TO %1$s; "
      "ALTER VIEW %4$s OWNER TO %1$s;%5$s Grant that role whatever else the source uses, and attach the source again. "
      "Any role that may read the view then sees the jobs of every tenant.",
      role, schemas, table, quoted_name_in(from.schema, from.name), transition);
}

}  // namespace ql3::pg
