// The objects that "ql3 watch" adds to the control database, outside the extension.
#pragma once

#include <vector>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

// Creates a mirror for each source and attaches it. A private server also loses the mirrors of
// other sources; a shared one rejects a kind that belongs to another queue.
void install_mirrors(const ConnectionOptions& database, const std::vector<Source>& sources,
                     bool is_private);

}  // namespace ql3::cli::watch
