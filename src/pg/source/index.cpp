#include "pg/source/index.hpp"

#include "pg/server/compat.hpp"
#include "pg/source/index_predicate.hpp"
#include "pg/source/inlining.hpp"
#include "pg/source/rights.hpp"

extern "C" {
#include "catalog/pg_inherits.h"
#include "catalog/pg_namespace.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "nodes/parsenodes.h"
#include "optimizer/optimizer.h"
#include "parser/parsetree.h"
#include "rewrite/rewriteHandler.h"
#include "rewrite/rewriteManip.h"
#include "utils/partcache.h"
#include "utils/relcache.h"
}

namespace ql3::pg {

namespace {

constexpr int depth_max = 32;

// Everything below runs inside one leaf: server structures only.

// What an index begins with: a column, or an expression over the columns of relation 1.
struct leading_key {
  AttrNumber column;
  Node* expression;
  Bitmapset* fixed;  // columns that have one value in the query, and may come before it
};

Node* without_relabeling(Node* expression) {
  while (expression != nullptr && IsA(expression, RelabelType))
    expression = reinterpret_cast<Node*>(reinterpret_cast<RelabelType*>(expression)->arg);
  return expression;
}

// The columns of range table entry `table` that WHERE sets equal to a constant.
Bitmapset* fixed_columns(int table, Node* condition) {
  if (condition == nullptr) return nullptr;
  if (is_andclause(condition)) {
    Bitmapset* all = nullptr;
    ListCell* cell;
    foreach (cell, reinterpret_cast<BoolExpr*>(condition)->args)
      all = bms_join(all, fixed_columns(table, static_cast<Node*>(lfirst(cell))));
    return all;
  }
  if (!is_opclause(condition)) return nullptr;
  auto* const comparison = reinterpret_cast<OpExpr*>(condition);
  if (list_length(comparison->args) != 2 || get_mergejoin_opfamilies(comparison->opno) == NIL) return nullptr;
  Node* const left = without_relabeling(get_leftop(comparison));
  if (!IsA(left, Var) || !IsA(without_relabeling(get_rightop(comparison)), Const)) return nullptr;
  const auto* const column = reinterpret_cast<Var*>(left);
  bool const is_of_table = static_cast<int>(column->varno) == table && column->varlevelsup == 0 && column->varattno > 0;
  return is_of_table ? bms_make_singleton(column->varattno) : nullptr;
}

// Both expressions are compared as they were parsed. To simplify one, as RelationGetIndexExpressions() does, is to call
// its immutable functions, and whoever owns the relation would run code with the rights of whoever asks.
bool begins_with(Relation index, const leading_key& wanted) {
  if (index->rd_rel->relam != BTREE_AM_OID || !index->rd_index->indisvalid) return false;
  const int16* const keys = index->rd_index->indkey.values;
  int first = 0;
  while (first + 1 < index->rd_index->indnkeyatts && keys[first] > 0 && keys[first] != wanted.column &&
         bms_is_member(keys[first], wanted.fixed))
    ++first;
  AttrNumber const column = keys[first];
  if (wanted.expression == nullptr) return column == wanted.column;
  if (column != 0) return false;
  bool null = false;
  Datum const parsed = SysCacheGetAttr(INDEXRELID, index->rd_indextuple, Anum_pg_index_indexprs, &null);
  return !null && equal(linitial(static_cast<List*>(stringToNode(TextDatumGetCString(parsed)))), wanted.expression);
}

bool leads_index(Oid table, const leading_key& wanted) {
  Relation opened = relation_open(table, AccessShareLock);
  List* indexes = RelationGetIndexList(opened);
  bool found = false;
  ListCell* cell;
  foreach (cell, indexes) {
    Relation index = relation_open(lfirst_oid(cell), AccessShareLock);
    found = found || begins_with(index, wanted);
    relation_close(index, AccessShareLock);
  }
  list_free(indexes);
  relation_close(opened, AccessShareLock);
  return found;
}

// An expression over the columns of one table, such as seen_at AT TIME ZONE 'UTC', in the form that indexes keep.
column_origin trace_expression(Query* query, Node* expression) {
  constexpr column_origin not_plain{column_access::not_plain, InvalidOid, 0};
  if (contain_vars_of_level(expression, 1)) return not_plain;
  int table = 0;
  ListCell* cell;
  foreach (cell, pull_var_clause(expression, 0)) {
    int const of = static_cast<int>(lfirst_node(Var, cell)->varno);
    if (table != 0 && table != of) return not_plain;
    table = of;
  }
  if (table == 0) return not_plain;
  RangeTblEntry* const entry = rt_fetch(table, query->rtable);
  if (entry->rtekind != RTE_RELATION || entry->relkind == RELKIND_VIEW) return not_plain;
  Node* const kept = static_cast<Node*>(copyObjectImpl(expression));
  ChangeVarNodes(kept, table, 1, 0);
  if (!leads_index(entry->relid, {0, kept, fixed_columns(table, query->jointree->quals)})) return not_plain;
  return {column_access::indexed, entry->relid, 0};
}

column_origin trace(Oid relation, AttrNumber column, Bitmapset* fixed, int depth);

column_origin trace_query(Query* query, AttrNumber column, int depth) {
  constexpr column_origin not_plain{column_access::not_plain, InvalidOid, 0};
  if (depth > depth_max || query->setOperations != nullptr || query->groupClause != NIL || query->groupingSets != NIL ||
      query->distinctClause != NIL || query->hasAggs || query->hasWindowFuncs || query->hasTargetSRFs ||
      query->limitCount != nullptr || query->limitOffset != nullptr)
    return not_plain;
  TargetEntry* entry = get_tle_by_resno(query->targetList, column);
  if (entry == nullptr || entry->resjunk) return not_plain;
  Node* expression = strip_implicit_coercions(reinterpret_cast<Node*>(entry->expr));
  for (;;) {
    expression = without_relabeling(expression);
    if (expression == nullptr) return not_plain;
    if (!IsA(expression, Var)) return trace_expression(query, expression);
    auto* variable = reinterpret_cast<Var*>(expression);
    if (variable->varlevelsup != 0 || variable->varattno <= 0) return not_plain;
    RangeTblEntry* entry_of = rt_fetch(variable->varno, query->rtable);
    switch (entry_of->rtekind) {
      case RTE_RELATION: {
        int const table = static_cast<int>(variable->varno);
        Node* const condition = query->jointree->quals;
        column_origin found = trace(entry_of->relid, variable->varattno, fixed_columns(table, condition), depth + 1);
        if (found.access == column_access::not_indexed && found.table == entry_of->relid)
          found.predicate = index_predicate(found.table, table, condition);
        return found;
      }
      case RTE_FUNCTION: {
        Query* const body = inlined_query(entry_of);
        return body == nullptr ? not_plain : trace_query(body, variable->varattno, depth + 1);
      }
      case RTE_SUBQUERY: return trace_query(entry_of->subquery, variable->varattno, depth + 1);
      case RTE_JOIN: expression = static_cast<Node*>(list_nth(entry_of->joinaliasvars, variable->varattno - 1)); break;
      default: return not_plain;
    }
  }
}

column_origin trace(Oid relation, AttrNumber column, Bitmapset* fixed, int depth) {
  if (depth > depth_max) return {column_access::not_plain, InvalidOid, 0};
  Relation opened = relation_open(relation, AccessShareLock);
  column_origin found;
  if (opened->rd_rel->relkind == RELKIND_VIEW) {
    // The stored rule is shared with the relation cache: read only, so no copy.
    found = trace_query(get_view_query(opened), column, depth);
  } else {
    bool const indexed =
        opened->rd_rel->relkind == RELKIND_FOREIGN_TABLE || leads_index(relation, {column, nullptr, fixed});
    found = {indexed ? column_access::indexed : column_access::not_indexed, relation, column};
  }
  relation_close(opened, AccessShareLock);
  return found;
}

// Citus keeps its tables here.
bool is_distributed(Oid table) {
  Oid const known = get_relname_relid("pg_dist_partition", PG_CATALOG_NAMESPACE);
  if (!OidIsValid(known)) return false;
  Relation const tables = table_open(known, AccessShareLock);
  ScanKeyData key;
  ScanKeyInit(&key, 1, BTEqualStrategyNumber, F_OIDEQ, ObjectIdGetDatum(table));
  SysScanDesc const scan = systable_beginscan(tables, InvalidOid, false, nullptr, 1, &key);
  bool const found = HeapTupleIsValid(systable_getnext(scan));
  systable_endscan(scan);
  table_close(tables, AccessShareLock);
  return found;
}

bool has_foreign_partition(Oid table) {
  ListCell* cell;
  foreach (cell, find_all_inheritors(table, AccessShareLock, nullptr))
    if (get_rel_relkind(lfirst_oid(cell)) == RELKIND_FOREIGN_TABLE) return true;
  return false;
}

bool any_is_far(List* tables, Oid view, int depth);

bool is_far(Oid relation, int depth) {
  if (depth > depth_max) return false;
  switch (get_rel_relkind(relation)) {
    case RELKIND_FOREIGN_TABLE: return true;
    case RELKIND_PARTITIONED_TABLE: return has_foreign_partition(relation) || is_distributed(relation);
    case RELKIND_RELATION: return is_distributed(relation);
    case RELKIND_VIEW: {
      Relation const opened = relation_open(relation, AccessShareLock);
      bool const far = any_is_far(get_view_query(opened)->rtable, relation, depth + 1);
      relation_close(opened, AccessShareLock);
      return far;
    }
    default: return false;
  }
}

bool any_is_far(List* tables, Oid view, int depth) {
  ListCell* cell;
  foreach (cell, tables) {
    const auto* const each = lfirst_node(RangeTblEntry, cell);
    // Before 16 the rule of a view names the view itself.
    if (each->rtekind == RTE_RELATION && each->relid != view && is_far(each->relid, depth)) return true;
    if (each->rtekind == RTE_SUBQUERY && any_is_far(each->subquery->rtable, view, depth)) return true;
  }
  return false;
}

}  // namespace

bool is_partition_key(const column_origin& column) {
  if (column.column <= 0) return false;
  return call([&] {
    Relation const opened = relation_open(column.table, AccessShareLock);
    bool const found = opened->rd_rel->relkind == RELKIND_PARTITIONED_TABLE &&
                       RelationGetPartitionKey(opened)->partattrs[0] == column.column;
    relation_close(opened, AccessShareLock);
    return found;
  });
}

bool reads_far(Oid relation) { return is_far(relation, 0); }

column_origin trace_column(Oid relation, const char* column) {
  column_origin found{column_access::not_plain, InvalidOid, 0};
  // A function's body is parsed as the owner. One that no longer parses is reported when the source is read.
  pending_triggers_stay const others;
  (void)discard([&] {
    found = call([&] {
      Relation const opened = relation_open(relation, AccessShareLock);
      become_source_owner(opened->rd_rel->relowner);
      relation_close(opened, NoLock);
      XactReadOnly = true;
      return trace(relation, get_attnum(relation, column), nullptr, 0);
    });
  });
  return found;
}

}  // namespace ql3::pg
