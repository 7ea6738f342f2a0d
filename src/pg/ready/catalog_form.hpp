// The installation as the catalog has it, in a normal form of our own: the same text on every supported major,
// whatever was tuned, whoever owns the extension.
//
// Left out on purpose: storage parameters, tablespaces, statistics targets, comments, and rights (they have a check of
// their own). So are the invalid indexes of a running or interrupted REINDEX CONCURRENTLY, which no query uses.
#pragma once

#include "pg/ready/scope.hpp"
#include "pg/session/contract.hpp"

namespace ql3::pg {

// In byte order of the objects. REQUIRES: the settings that ql3_ready and catalog_form carry in their definition,
// because they change how the server prints constants.
std::span<const contract_line> read_catalog_form(std::string_view extension, object_scope scope = {});

}  // namespace ql3::pg
