// The commands that ql3 prints to set up, change or repair a queue.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace ql3::cli {

// Who recovers a queue.
enum class Party : std::uint8_t { none, wrappers, watcher, extension };

// Sets up, changes or repairs one queue. "ql3 attach" and "ql3 watch" can take a queue from the
// wrappers, whereas this command leaves it with its party. So a preset can store it, although the
// party may change later. `options` are quoted for a shell.
std::string setup_command(std::string_view kind, std::string_view options = {});

// How to make this party recover the queue again, when it does not run or has lost its
// registration.
std::string restart_advice(Party party, std::string_view kind);

// The command with which the wrappers take the queue from a watcher, and a clause that says so.
std::string handover_advice(std::string_view kind);

// For a feature or a login that the wrappers cannot serve.
inline constexpr const char* takeover_advice =
    "let ql3 watch recover the queue instead of the wrappers";

}  // namespace ql3::cli
