// SQL quoting that works without a connection. The results contain no dollar sign and no line
// break, so they are also safe inside dollar-quoted bodies and comments.
#pragma once

#include <string>
#include <string_view>

namespace ql3::cli::presets {

std::string sql_identifier(std::string_view name);
std::string sql_literal(std::string_view text);

// A name as regclass and parse_ident() read it. Pass the result to sql_literal() or bind it.
std::string double_quoted(std::string_view name);

}  // namespace ql3::cli::presets
