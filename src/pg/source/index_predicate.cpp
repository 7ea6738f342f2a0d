#include "pg/source/index_predicate.hpp"

#include <utility>

extern "C" {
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

}  // namespace ql3::pg
