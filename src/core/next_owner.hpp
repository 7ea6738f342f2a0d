// Who looks next after a retry.
#pragma once

#include "claim.hpp"

namespace ql3 {

// A retry may name who looks next, because others could only put it off. This long after its time
// it is anybody's all the same.
inline constexpr std::int64_t next_owner_time = 10 * one_second;

// How long a host's supervisor may take to reach a job that was handed to it. A host with hundreds
// of jobs and a slow probe needs minutes for one round.
inline constexpr std::int64_t handover_patience = 5 * one_minute;

// A retry whose note begins like this hands its job over as the verdict unknown does. libql3 sends
// it, because every version of the extension accepts a retry.
inline constexpr std::string_view handover_note = "unknown: provider_unavailable: handed over";

// True when `owner` is the one named, or one of several that begin with the name and a colon.
constexpr bool is_next_owner(std::string_view named, std::string_view owner) noexcept {
  return owner.substr(0, named.size()) == named &&
         (owner.size() == named.size() || owner[named.size()] == ':');
}

// True while a retry with this time is left to another than `owner`.
constexpr bool is_left_to_another(std::string_view named, std::string_view owner, instant time,
                                  instant clock) noexcept {
  return !is_next_owner(named, owner) && time <= clock && clock < later(time, next_owner_time);
}

}  // namespace ql3
