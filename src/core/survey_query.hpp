// The SQL that groups a batch of jobs by worker. The extension runs it on its sources, and
// "ql3 watch" sends it to a database without the extension, so both report the same workers.
#pragma once

#include <array>
#include <iterator>
#include <string_view>

#include "message_text.hpp"
#include "worker_columns.hpp"

namespace ql3 {

// What the type of a source's column means for grouping.
enum class column_sort {
  absent,
  text,   // text or varchar
  exact,  // an integer or a uuid
  time,   // timestamptz
  other
};

// In the order of identity_columns.
using identity_sorts = std::array<column_sort, std::size(identity_columns)>;

// Long enough for a source that has every identity column.
using survey_sql = message_text<4096>;

struct worker_grouping {
  // A select list on the source s: id, lost_at, started, and the identity columns.
  survey_sql columns;
  // These two refer to a batch b with those columns.
  survey_sql key;
  survey_sql group_by;
};

worker_grouping group_by_worker(const identity_sorts& sorts) noexcept;

// A query is `before`, a subquery that selects a batch, and `after`.
struct around_batch {
  survey_sql before;
  survey_sql after;
};

// Returns the columns of ql3_survey. `size` is an SQL expression for the size of a full batch.
around_batch workers_of_batch(std::string_view key, std::string_view group_by,
                              std::string_view size) noexcept;

// Returns worker, id, lost_at and started_at. `workers` is an SQL expression of type text[]; NULL
// selects all workers.
around_batch jobs_of_batch(std::string_view key, std::string_view group_by,
                           std::string_view workers) noexcept;

}  // namespace ql3
