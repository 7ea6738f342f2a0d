// Carries fenced verdicts from the mirror to the real transition. Safety rests on that function,
// which changes a job only if it is still the attempt that was checked.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cli/watch/bridge/source.hpp"
#include "client/claims.hpp"

namespace ql3::cli::watch {

inline constexpr Clock::Length control_call_limit = std::chrono::seconds(10);

// A JSON array, or nothing. `ids` is an array parameter; NULL selects the verdicts of operators.
Parameter take_verdicts(Connection& control, const Source& source, const Parameter& ids,
                        const std::string& watcher);

// For verdicts that were taken and cannot be sent. Their jobs are checked again.
void discard_verdicts(Connection& control, const Source& source, const Parameter& verdicts);

// Runs a query in the queue's database, and returns its only value. Throws StoreError.
using QueueCall = std::function<Parameter(const std::string& query)>;

// Returns the outcome by job id. Throws only for errors of the control database.
std::map<std::string, Concluded> send_verdicts(Connection& control, const QueueCall& queue,
                                               const Source& source, const Parameter& verdicts);

}  // namespace ql3::cli::watch
