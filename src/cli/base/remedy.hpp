// The commands that ql3 prints to set up, change or repair a queue.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace ql3::cli {

// Who recovers a queue.
enum class Party : std::uint8_t { none, wrappers, watcher, extension };

// Sets up, changes or repairs one queue. "ql3 attach" and "ql3 watch" can take a queue from the
// wrappers, whereas this command leaves it with its party. `options` are quoted for a shell.
std::string setup_command(std::string_view kind, std::string_view options = {});

// That command without a database. A preset can store it, although its party may change later, and
// its database may be copied.
std::string stored_setup_command(std::string_view kind);

// Adds the database in use to the stored command in a preset's error or advice.
std::string with_database_in_use(std::string text);

// Any other command, for the database in use. `arguments` are quoted for a shell.
std::string printed_command(std::string_view subcommand, std::string_view arguments = {});

// How to make this party recover the queue again, when it does not run or has lost its
// registration.
std::string restart_advice(Party party, std::string_view kind);

// The command with which the wrappers take the queue from a watcher, and a clause that says so.
std::string handover_advice(std::string_view kind);

// For a wrapper that registers with more queues than this, in several schemas.
inline constexpr std::size_t queues_without_advice_max = 10;
inline constexpr const char* schema_option_advice =
    "if a worker serves only some schemas, pass --schema NAME to ql3 run for each of them";

// For a feature or a login that the wrappers cannot serve.
inline constexpr const char* takeover_advice =
    "let ql3 watch --take-over recover the queue instead of the wrappers";

}  // namespace ql3::cli
