#include "cli/presets/install.hpp"

#include <functional>
#include <stdexcept>
#include <string>
#include <thread>

#include <fmt/format.h>

#include "cli/log.hpp"
#include "cli/presets/indexes.hpp"
#include "cli/presets/placement.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

namespace {

constexpr auto install_step_limit = std::chrono::seconds(60);
// The application catches up between two tries.
constexpr auto install_retry_pause = std::chrono::seconds(1);

void retry_while_locked(const Queue& queue, Milliseconds lock_wait,
                        const std::function<void()>& step) {
  const auto deadline = std::chrono::steady_clock::now() + lock_wait;
  const std::string table = render(queue, "@table@");
  for (int tries = 0;; ++tries) {
    try {
      step();
      return;
    } catch (const StoreError& error) {
      if (error.server().message.starts_with("triggers are not supported on")) {
        throw StoreError("55000", {"Citus does not allow the preset's triggers on this table",
                                   error.server().message,
                                   "Write a source view and a transition function instead."});
      }
      const StoreCode code = error.code();
      if (code != StoreCode::locked && code != StoreCode::cancelled &&
          code != StoreCode::conflict) {
        throw;
      }
      if (std::chrono::steady_clock::now() >= deadline) {
        throw StoreError(
            error.sqlstate(),
            {fmt::format("could not change {} without blocking the application", table),
             error.server().message,
             "End the long transactions on that table, or raise --lock-wait. Then repeat the "
             "command."});
      }
      if (tries % 10 == 0) log::info("{} is busy ({}); retrying", table, error.server().message);
    }
    std::this_thread::sleep_for(install_retry_pause);
  }
}

}  // namespace

void require_owner_login(Connection& connection, const Queue& queue) {
  const Parameter parameters[] = {queue.owner};
  const Result role = connection.query(
      "SELECT rolname = $1::name OR NOT rolsuper AND pg_catalog.pg_has_role(rolname, $1::name, "
      "'USAGE')"
      "  FROM pg_catalog.pg_roles WHERE rolname = session_user",
      parameters, install_step_limit);
  if (role.boolean(0, 0)) return;
  throw std::invalid_argument(
      fmt::format("connect as role \"{}\", which owns {}, or as a member that is no superuser",
                  queue.owner, render(queue, "@table@")));
}

void install(const ConnectionOptions& database, const Queue& queue, RunAs run_as,
             Milliseconds lock_wait) {
  Connection connection(database);
  if (run_as == RunAs::session) require_owner_login(connection, queue);
  const std::string check = check_script(queue, run_as, adds_tables(connection, queue));
  retry_while_locked(queue, lock_wait, [&] { connection.run(check, install_step_limit); });
  try {
    build_indexes(database, queue);
  } catch (const StoreError& error) {
    // Two attaches that start together deadlock. A build that an operator cancelled stays
    // cancelled.
    if (error.code() != StoreCode::conflict) throw;
    build_indexes(database, queue);
  }
  retry_while_locked(queue, lock_wait,
                     [&] { connection.run(install_script(queue, run_as), install_step_limit); });
  if (queue.preset.finish.empty()) return;
  retry_while_locked(queue, lock_wait,
                     [&] { connection.run(finish_script(queue, run_as), std::chrono::hours(1)); });
}

void uninstall(Connection& connection, const Queue& queue, Milliseconds lock_wait,
               std::string_view first) {
  retry_while_locked(queue, lock_wait,
                     [&] { connection.run(remove_script(queue, first), install_step_limit); });
  drop_partition_indexes(connection, queue);
}

}  // namespace ql3::cli::presets
