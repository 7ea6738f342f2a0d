// The options with which one tenant's table is set up like another's.
#pragma once

#include <string>

#include "cli/presets/queue.hpp"
#include "cli/presets/table/catalog.hpp"

namespace ql3::cli::presets {

struct SameOptions {
  std::string running;
  std::string arguments;  // of ql3 setup, quoted for a shell
};

// `original` is an attached table. An object that an option names in its schema is replaced by that
// of the table's schema, if there is one. Throws StoreError.
SameOptions same_options(Connection& connection, const Queue& original, const TableName& table);

}  // namespace ql3::cli::presets
