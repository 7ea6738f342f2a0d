// Recognizes the source that "ql3 attach --table" creates.
#pragma once

#include "pg/source/sources.hpp"

namespace ql3::pg {

// Its view adds the jobs that have no record to an indexed table of records, and leaves them out where that is slow.
inline bool is_table_source(const source& from) {
  return !preset_of(from) && from.name == (message_text<128>() << "ql3_" << from.kind << "_source").view();
}

}  // namespace ql3::pg
