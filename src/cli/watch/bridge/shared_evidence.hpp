// The extension's statements on sightings and presence, for the tables in the queue's database.
#pragma once

#include <span>
#include <string>

#include "cli/queue_db/registration.hpp"
#include "cli/queue_db/recurring.hpp"
#include "client/survey/presence.hpp"
#include "client/survey/store.hpp"

namespace ql3::cli::watch {

// What ql3_sightings returns.
std::string sightings_query(const SourceName& source, std::span<const std::string> names);
Recurring sightings_call(const SourceName& source, std::span<const std::string> names);

// What ql3_record_sightings does.
std::string record_sightings_script(const SourceName& source, const SightingsByName& sightings,
                                    std::span<const std::string> used_names);

// Records a heartbeat for kinds that share the tables of `source`. For each one that is still
// attached, it returns the kind with the rows of ql3_heartbeat.
Recurring heartbeat_call(const SourceName& source, const std::string& owner,
                         std::span<const Presence::Duty> duties);

}  // namespace ql3::cli::watch
