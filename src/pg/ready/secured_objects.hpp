// The objects of the schema ql3 that have privileges.
#pragma once

#include "pg/ready/scope.hpp"

namespace ql3::pg {

struct secured_object {
  Oid catalog;
  Oid id;  // of a column: its table's
  Oid owner;
  const char* name;    // for a person
  const char* target;  // as in REVOKE, after the privilege
  AclMode read_only;   // the privileges that allow no change
  std::span<const AclItem> granted;
  std::span<const AclItem> by_default;
  bool is_column = false;
};

// A list of secured_object. A scope includes dispatch_views. REQUIRES: inside a leaf.
List* secured_objects(Snapshot snapshot, object_scope scope);

}  // namespace ql3::pg
