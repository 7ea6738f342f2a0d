// Recognizes the sources that "ql3 attach" creates.
#pragma once

#include <string_view>

namespace ql3::pg {

// Such a source is that of a job table (--table), unless it is a preset's. Its view adds the jobs that have no record
// to an indexed table of records, and leaves them out where that is slow.
inline bool is_named_after_kind(std::string_view source_name, std::string_view kind) {
  constexpr std::string_view prefix = "ql3_";
  constexpr std::string_view suffix = "_source";
  return source_name.size() == prefix.size() + kind.size() + suffix.size() && source_name.starts_with(prefix) &&
         source_name.ends_with(suffix) && source_name.substr(prefix.size(), kind.size()) == kind;
}

}  // namespace ql3::pg
