// Carries fenced verdicts from the mirror to the real transition. Safety rests on that function,
// which changes a job only if it is still the attempt that was checked.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cli/queue_db/source.hpp"
#include "client/claims.hpp"

namespace ql3::cli::watch {

inline constexpr Clock::Length control_call_limit = std::chrono::seconds(10);

// A JSON array, or nothing. `ids` is an array parameter; NULL selects the verdicts of operators.
Parameter take_verdicts(Connection& control, const Source& source, const Parameter& ids,
                        const std::string& watcher);

// Runs a query in the queue's database, and returns its only value. Throws StoreError.
using QueueCall = std::function<Parameter(const std::string& query)>;

// Calls the transitions. Returns the reply for finish_verdicts(), or nothing after an error.
Parameter apply_verdicts(const QueueCall& queue, const Source& source, const std::string& verdicts);

// Returns the outcome by job id. Without a reply, the jobs are checked again.
std::map<std::string, Concluded> finish_verdicts(Connection& control, const Source& source,
                                                 const Parameter& verdicts, const Parameter& reply);

// Applies and finishes them. Throws only for errors of the control database.
std::map<std::string, Concluded> send_verdicts(Connection& control, const QueueCall& queue,
                                               const Source& source, const Parameter& verdicts);

}  // namespace ql3::cli::watch
