// Turns a request for --table, or for a declared preset, into the queue to attach.
#pragma once

#include <string_view>

#include "cli/presets/commands.hpp"
#include "cli/presets/table/catalog.hpp"

namespace ql3::cli::presets {

// Has the table, its kind and its description. `command` is for the suggestion that is made if
// --running is missing. `known` are the database's queues. Throws std::invalid_argument or
// StoreError, and changes nothing.
Queue table_to_attach(const ConnectionOptions& database, const AttachRequest& request,
                      std::string_view command, const std::vector<Queue>& known);

// Those that a preset declares, which may name the table and its schema.
TableOptions declared_options(const Preset& preset, const TableName& table);

// The options after `request` has replaced those that it gives.
TableOptions merged_options(TableOptions options, const TableRequest& request);

}  // namespace ql3::cli::presets
