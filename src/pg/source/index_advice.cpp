#include "pg/source/index_advice.hpp"

#include <utility>

extern "C" {
#include "catalog/pg_inherits.h"
#include "nodes/makefuncs.h"
#include "nodes/nodeFuncs.h"
#include "optimizer/optimizer.h"
#include "rewrite/rewriteManip.h"
#include "utils/ruleutils.h"
}

namespace ql3::pg {

namespace {

// Everything here runs inside a leaf: server structures only.

bool is_column_of_entry(Node* node, int entry) {
  if (IsA(node, RelabelType))
    return is_column_of_entry(reinterpret_cast<Node*>(castNode(RelabelType, node)->arg), entry);
  if (!IsA(node, Var)) return false;
  const Var* const column = castNode(Var, node);
  return std::cmp_equal(column->varno, entry) && column->varlevelsup == 0 && column->varattno > 0;
}

bool is_literal_value(Node* node) {
  check_stack_depth();
  if (IsA(node, RelabelType)) return is_literal_value(reinterpret_cast<Node*>(castNode(RelabelType, node)->arg));
  if (IsA(node, ArrayCoerceExpr))
    return is_literal_value(reinterpret_cast<Node*>(castNode(ArrayCoerceExpr, node)->arg));
  if (!IsA(node, ArrayExpr)) return IsA(node, Const);
  const List* const elements = castNode(ArrayExpr, node)->elements;
  for (int at = 0; at < list_length(elements); ++at)
    if (!is_literal_value(static_cast<Node*>(list_nth(elements, at)))) return false;
  return true;
}

// For the operators = and <>.
bool compares_with_literal(Oid comparison, const List* operands, int entry) {
  return list_length(operands) == 2 && is_column_of_entry(static_cast<Node*>(linitial(operands)), entry) &&
         is_literal_value(static_cast<Node*>(lsecond(operands))) &&
         (get_mergejoin_opfamilies(comparison) != NIL || get_mergejoin_opfamilies(get_negator(comparison)) != NIL);
}

// Each write to the table evaluates an index's predicate. A cast or a function there could make that write fail.
bool cannot_fail(Node* condition, int entry) {
  check_stack_depth();
  if (IsA(condition, OpExpr))
    return compares_with_literal(castNode(OpExpr, condition)->opno, castNode(OpExpr, condition)->args, entry);
  if (IsA(condition, ScalarArrayOpExpr)) {
    const ScalarArrayOpExpr* const among = castNode(ScalarArrayOpExpr, condition);
    return compares_with_literal(among->opno, among->args, entry);
  }
  if (IsA(condition, NullTest))
    return is_column_of_entry(reinterpret_cast<Node*>(castNode(NullTest, condition)->arg), entry);
  if (!IsA(condition, BoolExpr)) return is_column_of_entry(condition, entry);
  const List* const parts = castNode(BoolExpr, condition)->args;
  for (int at = 0; at < list_length(parts); ++at)
    if (!cannot_fail(static_cast<Node*>(list_nth(parts, at)), entry)) return false;
  return true;
}

// The caller may hold no lock on the table, so it can be gone.
const char* indexed_table_name(Oid table) {
  const char* const name = get_rel_name(table);
  return name == nullptr ? "a dropped table"
                         : quote_qualified_identifier(get_namespace_name(get_rel_namespace(table)), name);
}

const char* index_definition(const column_origin& lost_at, const column_origin& id) {
  StringInfoData text;
  initStringInfo(&text);
  appendStringInfo(&text, "(%s", quote_identifier(get_attname(lost_at.table, lost_at.column, false)));
  if (id.table == lost_at.table && id.column > 0 && id.column != lost_at.column)
    appendStringInfo(&text, ", %s", quote_identifier(get_attname(id.table, id.column, false)));
  appendStringInfoChar(&text, ')');
  if (lost_at.predicate != nullptr) appendStringInfo(&text, " WHERE %s", lost_at.predicate);
  return text.data;
}

}  // namespace

const char* index_predicate(Oid table, int entry, Node* condition) {
  const List* const parts = make_ands_implicit(reinterpret_cast<Expr*>(condition));
  List* kept = NIL;
  for (int at = 0; at < list_length(parts); ++at) {
    auto* const part = static_cast<Node*>(list_nth(parts, at));
    if (cannot_fail(part, entry) && !contain_mutable_functions(part)) kept = lappend(kept, copyObjectImpl(part));
  }
  if (kept == NIL) return nullptr;
  auto* const predicate = reinterpret_cast<Node*>(make_ands_explicit(kept));
  ChangeVarNodes(predicate, entry, 1, 0);
  return deparse_expression(predicate, deparse_context_for(get_rel_name(table), table), false, false);
}

const char* index_advice(Oid relation, const column_origin& lost_at) {
  column_origin const id = trace_column(relation, "id");
  return call([&]() -> const char* {
    const char* const definition = index_definition(lost_at, id);
    bool const is_partitioned = get_rel_relkind(lost_at.table) == RELKIND_PARTITIONED_TABLE;
    // CONCURRENTLY does not work for a partitioned table, but it does for each partition.
    const List* const tables =
        is_partitioned ? find_all_inheritors(lost_at.table, NoLock, nullptr) : lappend_oid(NIL, lost_at.table);
    StringInfoData text;
    initStringInfo(&text);
    appendStringInfoString(&text, "Run:");
    for (int at = 0; at < list_length(tables); ++at) {
      Oid const table = list_nth_oid(tables, at);
      char const relkind = get_rel_relkind(table);
      if (relkind == RELKIND_RELATION || relkind == RELKIND_MATVIEW)
        appendStringInfo(&text, " CREATE INDEX CONCURRENTLY ON %s %s;", indexed_table_name(table), definition);
    }
    if (is_partitioned)
      appendStringInfo(&text,
                       " CREATE INDEX ON %s %s; The last statement only attaches the partitions' indexes, but it "
                       "blocks writes until the open transactions on the table have ended.",
                       indexed_table_name(lost_at.table), definition);
    if (lost_at.predicate == nullptr && lost_at.table != relation)
      appendStringInfoString(&text, " If the view leaves out finished jobs, add a WHERE clause that does so too.");
    return text.data;
  });
}

}  // namespace ql3::pg
