// Under "ql3 watch", a verdict travels to the queue's database. After a mass failure, the next
// batch is claimed and checked during that round trip, so a batch's outcomes arrive after its pass.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "client/claims.hpp"

namespace ql3::cli {

// Waits for the outcomes of one batch, by job id. A job without an outcome was not changed, as far
// as anyone knows. Call it once, on the thread of the passes.
using Delivery = std::function<std::map<std::string, Concluded>()>;

// Not empty if the results of the latest conclude_page() were provisional. That call then covered
// every job of its pass.
using TakeDelivery = std::function<Delivery()>;

}  // namespace ql3::cli
