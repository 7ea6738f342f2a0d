// Compares the privileges in the schema ql3 with the profiles that ql3_grant has recorded.
#pragma once

#include "pg/ready/scope.hpp"

namespace ql3::pg {

enum class privilege_fault_kind : std::uint8_t {
  excess,            // somebody other than the owner has a privilege without a profile that gives it
  excess_to_read,    // the same for one that only allows reading
  missing,           // the caller's profile, or ownership, should give a privilege
  missing_to_other,  // the same for a role that the caller does not rely on
  lost_role,         // a role with a profile was dropped, or would lose it in a dump
};

struct privilege_fault {
  privilege_fault_kind kind;
  std::string_view detail;
  std::string_view revocation;  // the statement that removes a privilege in excess
};

// In the order of their details.
std::span<const privilege_fault> find_privilege_faults(object_scope scope);

}  // namespace ql3::pg
