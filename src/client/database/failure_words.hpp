// The values of StoreError::word() for failures that have no SQLSTATE.
#pragma once

#include <string_view>

namespace ql3::failure_word {

inline constexpr std::string_view timeout = "timeout";          // of connecting, or of a response
inline constexpr std::string_view credentials = "credentials";  // the role or its password
inline constexpr std::string_view host_rule = "host_rule";      // pg_hba.conf
inline constexpr std::string_view certificate = "certificate";  // the server's
// Of several hosts, only a read-only server that is no standby has answered.
inline constexpr std::string_view former_primary = "former_primary";

}  // namespace ql3::failure_word
