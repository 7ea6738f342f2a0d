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

}  // namespace ql3::pg
