// Constructors for the answers of the built-in probes.
#pragma once

#include <string>
#include <utility>

#include <nlohmann/json.hpp>

#include "client/probe.hpp"

namespace ql3 {

inline ProbeAnswer unverifiable_worker(std::string reason) {
  return {Verdict::unknown, Why::identity_unverifiable, std::move(reason), {}};
}

// For a worker that another supervisor may be able to check.
inline ProbeAnswer worker_out_of_reach(std::string host, std::string reason) {
  return {Verdict::unknown, Why::provider_unavailable, std::move(reason), {}, std::move(host)};
}

// Serializes JSON whose strings may not be valid UTF-8.
inline std::string lenient_dump(const nlohmann::json& value) {
  return value.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

}  // namespace ql3
