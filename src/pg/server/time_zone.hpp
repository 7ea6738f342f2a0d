// The time zone that ql3 pins.
#pragma once

#include "pg/server/compat.hpp"

extern "C" {
#include "pgtime.h"
}

namespace ql3::pg {

// GMT is the only named zone that works on a host without tzdata. May raise a PostgreSQL error.
inline const char* pinned_time_zone() { return pg_tzset("UTC") != nullptr ? "UTC" : "GMT"; }

}  // namespace ql3::pg
