#include "pg/source/index_advice.hpp"

extern "C" {
#include "catalog/pg_inherits.h"
}

namespace ql3::pg {

namespace {

// Everything here runs inside a leaf: server structures only.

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
