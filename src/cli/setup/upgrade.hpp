// Brings the shared objects of watchers to this version's revision, and repairs them.
#pragma once

#include "cli/setup/setup.hpp"

namespace ql3::cli::watch {

// Changes them only with --yes, and prints the SQL with --dry-run. Otherwise it warns, because a
// service that was set up for an earlier version must keep starting.
void upgrade_shared_objects(const SetupRequest& request);

// The same for ql3 setup, which asks. Returns whether the objects of `sources` are now current.
bool require_current_shared_objects(SetupRequest request, const std::vector<SourceName>& sources);

// Throws StoreError if registering the request's view would add tables to a publication.
void reject_published_tables(const SetupRequest& request);

}  // namespace ql3::cli::watch
