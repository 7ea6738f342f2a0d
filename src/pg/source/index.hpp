// Does a column of a relation, seen through simple views, lead an index?
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

enum class column_access { indexed, not_indexed, not_plain };

struct column_origin {
  column_access access;
  Oid table;                        // the base relation, where the column is plain
  AttrNumber column;                // its column there; 0 for an expression
  const char* predicate = nullptr;  // for the index that it lacks, from the view on that table
};

// REQUIRES: the relation exists. A column is plain when every view on the way hands it through unchanged (joins, plain
// subqueries and inlined functions too; no aggregate, DISTINCT, set operation or window). An expression over a table's
// columns counts as plain where an index begins with it. Index keys that the query compares with a constant are
// skipped. A partial index counts; an invalid one does not.
column_origin trace_column(Oid relation, const char* column);

// Procrastinate and Solid Queue store no usable start time, so their presets sort the running jobs. The queue's own
// tables and indexes keep finished and waiting jobs out of that.
inline bool sorts_running_jobs(std::string_view source_name) {
  return source_name == "ql3_procrastinate_source" || source_name == "ql3_solid_queue_source";
}

// Does the table have partitions by this very column, alone or before others?
bool is_partition_key(const column_origin& column);

// Does it read a table whose rows lie on other servers: a foreign one, one with foreign partitions, or one that Citus
// distributes? REQUIRES: inside a leaf.
bool reads_far(Oid relation);

}  // namespace ql3::pg
