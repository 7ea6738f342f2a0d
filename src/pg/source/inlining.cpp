#include "pg/source/inlining.hpp"

#include "pg/server/compat.hpp"

namespace ql3::pg {

Query* inlined_query(RangeTblEntry* entry) {
  if (entry->rtekind != RTE_FUNCTION) return nullptr;
  // Inlining only notes the plan's dependencies in these.
  PlannerInfo* const planner = makeNode(PlannerInfo);
  planner->glob = makeNode(PlannerGlobal);
  return compat::inline_function(planner, static_cast<RangeTblEntry*>(copyObjectImpl(entry)));
}

}  // namespace ql3::pg
