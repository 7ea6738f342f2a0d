// The normal form of each type of object (ready/catalog_form.hpp).
//
// REQUIRES: everything here runs inside a leaf.
#pragma once

#include "pg/ready/catalog_scan.hpp"
#include "pg/ready/form_text.hpp"
#include "pg/session/contract.hpp"

namespace ql3::pg {

// One reading of an extension's objects.
struct form_reading {
  Snapshot snapshot;
  Oid extension = InvalidOid;
  Oid owner = InvalidOid;
  catalog_array dumped{std::nullopt, OIDOID};  // tables, each with its condition
  catalog_array conditions{std::nullopt, TEXTOID};
  List* constraints = NIL;  // those that were described: a foreign key is found from both of its tables
  List* views = NIL;        // of view_line
  List* lines = NIL;        // of contract_line

  contract_line* add(const char* object, const char* form);
  // Whether the object belongs to the extension's owner, and to the extension.
  form_text& add_belonging(form_text& to, Oid object_owner, Oid catalog, Oid object) const;
};

// A view whose line still lacks the definition.
struct view_line {
  Oid view;
  contract_line* line;
};

// Adds the relation, and its columns, constraints, triggers, rules, policies, parents, children and subscriptions.
void describe_relation(form_reading& to, Oid relation);
void describe_function(form_reading& to, const catalog_row<FormData_pg_proc>& function);

}  // namespace ql3::pg
