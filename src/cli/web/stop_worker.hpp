// The action "stop": ql3 requeue --stop-worker, without waiting for the worker's exit.
#pragma once

#include "cli/web/screens.hpp"

namespace ql3::cli::web {

Page confirm_stop(const Visit& visit);
Page perform_stop(const Visit& visit);

}  // namespace ql3::cli::web
