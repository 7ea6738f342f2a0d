// Turns a preset's templates into the SQL for one queue. Needs no connection.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "cli/presets/queue.hpp"

namespace ql3::cli::presets {

// How statements come to run as the owner of the queue's table. Code of the owner can undo SET
// ROLE and gain the caller's privileges, so a superuser needs the extension.
enum class RunAs {
  session,   // the connection is the owner's, or that of a member, which uses SET ROLE
  extension  // through ql3_run_as_owner()
};

// Flushing a commit also flushes every earlier one whose changes the transaction has seen.
inline constexpr std::string_view flush_commit =
    "SELECT pg_catalog.set_config('synchronous_commit', 'local', true)"
    " WHERE pg_catalog.current_setting('synchronous_commit') OPERATOR(pg_catalog.=) 'off';\n";

// Replaces the @placeholders@ of a template.
std::string render(const Queue& queue, std::string_view text);

// What the application must configure, as plain text.
std::string application_notes(const Queue& queue, bool with_probes);

// The line that tells how to start a worker of these queues.
std::string worker_command(std::span<const Queue> queues);

// Each of these is one transaction. Those that change the queue's table time out rather than block
// its writers for longer than `lock_limit`, and can be repeated.
std::string check_script(const Queue& queue, RunAs run_as, bool adds_tables);
std::string damage_script(const Queue& queue);
std::string install_script(const Queue& queue, RunAs run_as, Milliseconds lock_limit);
// The first notes the state of the installed objects. The second returns whether they are still in
// that state, and install_script() would therefore change nothing.
std::string seal_script(const Queue& queue, RunAs run_as);
std::string is_current_script(const Queue& queue);
std::string finish_script(const Queue& queue, RunAs run_as);
// Runs the template `body` as the table's owner, and rolls back.
std::string trial_script(const Queue& queue, RunAs run_as, std::string_view body);
// The same through the extension, with a commit that is flushed.
std::string change_script(const Queue& queue, std::string_view body);
// `first` is SQL that commits or fails together with the removal.
std::string remove_script(Queue queue, Milliseconds lock_limit, std::string_view first = {});

}  // namespace ql3::cli::presets
