// The table ql3.judgements: how claims ended.
#pragma once

#include "pg/server/boundary.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

// Its columns by number, as the install script has them.
// clang-format off
enum judgement_column : int {
  judgement_number = 1, judgement_kind, judgement_id, judgement_version, judgement_owner, judgement_run_id,
  judgement_status, judgement_lost_at, judgement_disposition, judgement_verdict, judgement_note, judgement_evidence,
  judgement_result, judgement_failure_count, judgement_judged_at, judgement_times,
  judgement_protocol, judgement_columns_end
};

inline constexpr column_type judgement_layout[] = {
    {"judgement_id", INT8OID}, {"kind", TEXTOID}, {"id", TEXTOID}, {"version", INT8OID}, {"owner", TEXTOID},
    {"run_id", TEXTOID}, {"status", TEXTOID}, {"lost_at", TIMESTAMPTZOID}, {"disposition", TEXTOID},
    {"verdict", TEXTOID}, {"note", TEXTOID}, {"evidence", JSONBOID}, {"result", TEXTOID}, {"failure_count", INT4OID},
    {"judged_at", TIMESTAMPTZOID}, {"times", INT4OID}, {"protocol", INT2OID}};
// clang-format on
static_assert(std::size(judgement_layout) == judgement_columns_end - 1);

// REQUIRES: inside in_session().
own_table& judgements();

// Moves the numbers of ql3.judgements behind the last row, where they are not.
void pass_last_judgement();

}  // namespace ql3::pg
