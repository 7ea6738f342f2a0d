#include "pg/table/constraints.hpp"

extern "C" {
#include "nodes/makefuncs.h"
#include "nodes/pathnodes.h"
#include "optimizer/optimizer.h"
#include "optimizer/planmain.h"
#include "utils/inval.h"
}

namespace ql3::pg {

namespace {

// Everything here runs inside a leaf: server structures only.

// A constraint on a single text column. The rows of a batch share their kind, so remembering the last accepted value
// saves a regular expression match per row.
struct text_constraint {
  ExprState* condition;
  int column;         // from 0
  int accepted_size;  // -1: none yet
  char accepted[NAMEDATALEN];
};

// The predicate of a partial index, which cannot change while the index keeps its OID.
struct index_predicate {
  Oid index;
  ExprState* condition;  // nullptr: left to the executor
};

struct compiled_constraints {
  Oid table;  // InvalidOid: the entry is unused or was invalidated
  MemoryContext memory;
  bool is_usable;  // false: left to the executor
  text_constraint* on_text;
  int on_text_count;
  ExprState* others;
  List* predicates;  // of index_predicate
};

constinit compiled_constraints constraint_cache[8]{};

void invalidate_constraints(Datum, Oid table) {
  for (compiled_constraints& entry : constraint_cache)
    if (!OidIsValid(table) || entry.table == table) entry.table = InvalidOid;
}

// Only expressions of immutable built-in functions are cached. Others can change without an invalidation of the table,
// or call ql3 again. Returns nullptr for those.
Expr* plan_cacheable(Node* stored) {
  // Not expression_planner_with_deps(): from PostgreSQL 19 on, it looks columns up in a range table that it lacks.
  PlannerInfo* const root = makeNode(PlannerInfo);
  root->glob = makeNode(PlannerGlobal);
  (void)extract_query_dependencies_walker(stored, root);
  if (root->glob->relationOids != NIL || root->glob->invalItems != NIL) return nullptr;
  Expr* const planned = expression_planner(reinterpret_cast<Expr*>(stored));
  return contain_mutable_functions(reinterpret_cast<Node*>(planned)) ? nullptr : planned;
}

// The column, from 0, if the expression reads one text column and no other. Otherwise -1.
int only_text_column(Expr* expression, TupleDesc descriptor) {
  Bitmapset* columns = nullptr;
  pull_varattnos(reinterpret_cast<Node*>(expression), 1, &columns);
  int member = 0;
  if (!bms_get_singleton_member(columns, &member)) return -1;
  int const column = member + FirstLowInvalidHeapAttributeNumber - 1;
  return column >= 0 && TupleDescAttr(descriptor, column)->atttypid == TEXTOID ? column : -1;
}

void compile_constraints(compiled_constraints& entry, TupleDesc descriptor) {
  const TupleConstr* const constraints = descriptor->constr;
  entry.on_text = static_cast<text_constraint*>(palloc(sizeof(text_constraint) * constraints->num_check));
  List* others = NIL;
  for (int at = 0; at < constraints->num_check; ++at) {
    Expr* const expression = plan_cacheable(static_cast<Node*>(stringToNode(constraints->check[at].ccbin)));
    if (expression == nullptr) return;
    int const column = only_text_column(expression, descriptor);
    if (column < 0) others = lappend(others, expression);
    else entry.on_text[entry.on_text_count++] = {ExecInitExpr(expression, nullptr), column, -1, {}};
  }
  entry.others = ExecInitCheck(others, nullptr);
  entry.is_usable = true;
}

// Returns nullptr if the cache is full. The caller's lock on the table keeps its constraints from changing meanwhile.
compiled_constraints* cached_constraints(Relation table) {
  compiled_constraints* unused = nullptr;
  for (compiled_constraints& entry : constraint_cache) {
    if (entry.table == RelationGetRelid(table)) return &entry;
    if (unused == nullptr && !OidIsValid(entry.table)) unused = &entry;
  }
  if (unused == nullptr) return nullptr;

  static constinit bool is_watching = false;
  if (!is_watching) CacheRegisterRelcacheCallback(invalidate_constraints, Datum(0));
  is_watching = true;

  // Built under the call's memory context, so that an error leaves nothing behind.
  compiled_constraints built{};
  built.table = RelationGetRelid(table);
  built.memory = AllocSetContextCreate(CurrentMemoryContext, "ql3 constraints", ALLOCSET_SMALL_SIZES);
  MemoryContext const before = MemoryContextSwitchTo(built.memory);
  compile_constraints(built, table->rd_att);
  MemoryContextSwitchTo(before);
  MemoryContextSetParent(built.memory, CacheMemoryContext);
  if (unused->memory != nullptr) MemoryContextDelete(unused->memory);
  *unused = built;
  return unused;
}

bool satisfies_text_constraint(text_constraint& constraint, TupleTableSlot* row, ExprContext* context) {
  if (row->tts_isnull[constraint.column]) return ExecCheck(constraint.condition, context);
  text* const value = DatumGetTextPP(row->tts_values[constraint.column]);
  Size const size = VARSIZE_ANY_EXHDR(value);
  if (static_cast<int>(size) == constraint.accepted_size && memcmp(constraint.accepted, VARDATA_ANY(value), size) == 0)
    return true;
  if (!ExecCheck(constraint.condition, context)) return false;
  if (size <= sizeof constraint.accepted) {
    memcpy(constraint.accepted, VARDATA_ANY(value), size);
    constraint.accepted_size = static_cast<int>(size);
  }
  return true;
}

bool satisfies_constraints(compiled_constraints& entry, TupleTableSlot* row, ExprContext* context) {
  TupleDesc const descriptor = row->tts_tupleDescriptor;
  slot_getallattrs(row);
  for (int at = 0; at < descriptor->natts; ++at)
    if (row->tts_isnull[at] && TupleDescAttr(descriptor, at)->attnotnull) return false;
  context->ecxt_scantuple = row;
  for (int at = 0; at < entry.on_text_count; ++at)
    if (!satisfies_text_constraint(entry.on_text[at], row, context)) return false;
  return ExecCheck(entry.others, context);
}

// Dropping an index invalidates its table's entry, so an OID that is used again finds no former predicate.
ExprState* cached_predicate(compiled_constraints& entry, Relation index, const IndexInfo& info) {
  for (int at = 0; at < list_length(entry.predicates); ++at) {
    const auto* const known = static_cast<const index_predicate*>(list_nth(entry.predicates, at));
    if (known->index == RelationGetRelid(index)) return known->condition;
  }
  MemoryContext const before = MemoryContextSwitchTo(entry.memory);
  Expr* const planned = plan_cacheable(static_cast<Node*>(copyObjectImpl(make_ands_explicit(info.ii_Predicate))));
  ExprState* const condition = planned == nullptr ? nullptr : ExecInitQual(make_ands_implicit(planned), nullptr);
  entry.predicates = lappend(entry.predicates,
                             new (palloc(sizeof(index_predicate))) index_predicate{RelationGetRelid(index), condition});
  MemoryContextSwitchTo(before);
  return condition;
}

}  // namespace

void enforce_constraints(ResultRelInfo* target, TupleTableSlot* row, EState* estate) {
  compiled_constraints* const entry = cached_constraints(target->ri_RelationDesc);
  if (entry != nullptr && entry->is_usable && satisfies_constraints(*entry, row, GetPerTupleExprContext(estate)))
    return;
  ExecConstraints(target, row, estate);
}

void supply_index_predicates(ResultRelInfo* target) {
  compiled_constraints* const entry = cached_constraints(target->ri_RelationDesc);
  // Someone else's function in an index could write through ql3, and so free the entry while it is in use.
  bool is_supplied = entry != nullptr;
  for (int at = 0; at < target->ri_NumIndices && is_supplied; ++at) {
    const IndexInfo& info = *target->ri_IndexRelationInfo[at];
    is_supplied =
        info.ii_Expressions == NIL &&
        (info.ii_Predicate == NIL || cached_predicate(*entry, target->ri_IndexRelationDescs[at], info) != nullptr);
  }
  for (int at = 0; at < target->ri_NumIndices; ++at) {
    IndexInfo& info = *target->ri_IndexRelationInfo[at];
    if (info.ii_Predicate == NIL) continue;
    info.ii_PredicateState = is_supplied ? cached_predicate(*entry, target->ri_IndexRelationDescs[at], info) : nullptr;
  }
}

}  // namespace ql3::pg
