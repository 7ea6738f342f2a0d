#include "cli/control/routing.hpp"

#include <algorithm>
#include <cstdlib>
#include <memory>
#include <utility>

#include "cli/exit_code.hpp"
#include "cli/log.hpp"
#include "cli/presets/queue.hpp"
#include "cli/presets/registration.hpp"
#include "cli/control/request.hpp"
#include "cli/control/registration.hpp"
#include "cli/control/state_directory.hpp"
#include "client/input/names.hpp"

namespace ql3::cli::watch {

namespace {

struct RoutedCommand {
  UnderWatch mode;
  DatabaseOptions database;
  Parameter kind;
  std::vector<std::string> ids;
  bool dry_run;
};

Parameter typed_option(const CLI::App& command, const char* name) {
  const CLI::Option* const option = command.get_option_no_throw(name);
  if (option == nullptr || option->count() == 0) return std::nullopt;
  return option->results().back();
}

int run_with_watcher(const RoutedCommand& command, const Run& run) {
  Connection control(connection_to(command.database));
  WatcherRequest before(control, command.kind, command.ids);
  if (!before.concerns_a_mirror()) {
    control.drop();
    return run();
  }
  if (command.mode != UnderWatch::change_at_once && !before.wait()) {
    log::warn("\"ql3 watch\" could not refresh its copy of the queue");
  }
  const int code = run();
  // ql3 requeue waits for the result of each job itself.
  if (command.mode == UnderWatch::refresh_first || command.dry_run) return code;
  if (WatcherRequest(control, command.kind).wait()) return code;
  log::error(
      "the queue's database has not confirmed this change; "
      "\"ql3 watch\" will store it there as soon as it can");
  return unreachable;
}

int detach_watched(const RoutedCommand& command, const Run& run) {
  Connection queue(connection_to(command.database));
  const std::vector<SourceName> sources = registered_sources(queue);
  for (const SourceName& source : sources) {
    if (source.is_preset || source.kind != command.kind) continue;
    unregister_source(queue, source);
    answer(command.database, "detached");
    return done;
  }
  const auto unregister_removed_presets = [&] {
    bool any = false;
    for (const SourceName& source : sources) {
      if (!source.is_preset) continue;
      const auto queues = presets::detect_queues(queue);
      const bool installed = std::any_of(queues.begin(), queues.end(), [&](const auto& each) {
        return each.installed_revision != 0 && each.settings.kind == source.kind;
      });
      if (installed) continue;
      unregister_source(queue, source);
      any = true;
    }
    return any;
  };
  int code = done;
  try {
    code = run();
  } catch (const StoreError& error) {
    // An earlier detach may have been interrupted after it removed the preset.
    if (error.code() != StoreCode::not_ready || !unregister_removed_presets()) throw;
    answer(command.database, "detached");
    return done;
  }
  unregister_removed_presets();
  return code;
}

std::shared_ptr<PrivateAddress> running_private_server(const std::string& dsn) {
  try {
    auto address = std::make_shared<PrivateAddress>(state_directory({}, dsn));
    return address->is_listening() ? address : nullptr;
  } catch (const StoreError&) {
    return nullptr;  // the command reports the invalid connection string itself
  }
}

bool depends_on_watcher(const DatabaseOptions& database) {
  try {
    Connection queue(connection_to(database));
    return !presets::has_extension(queue) && !registered_sources(queue).empty();
  } catch (const StoreError&) {
    return false;  // the command's own error is reported instead
  }
}

// Set at most once, before the command runs.
Parameter& replaced_dsn() {
  static Parameter dsn;
  return dsn;
}

}  // namespace

bool is_routed() { return replaced_dsn().has_value(); }

std::string typed_dsn(const std::string& dsn) { return replaced_dsn().value_or(dsn); }

Run route_command(CLI::App& command, DatabaseUse use, Run run) {
  RoutedCommand routed{
      use.under_watch,
      {typed_option(command, "--dsn").value_or(""), typed_option(command, "--json").has_value()},
      typed_option(command, "KIND"),
      {},
      typed_option(command, "--dry-run").has_value()};
  if (const CLI::Option* const ids = command.get_option_no_throw("ID")) routed.ids = ids->results();
  if (routed.kind && input::same_name(*routed.kind, "dispatch")) return run;
  if (routed.mode == UnderWatch::direct) return run;
  if (routed.mode == UnderWatch::unregister) {
    if (routed.dry_run) return run;
    return [routed, run] { return detach_watched(routed, run); };
  }
  const bool needs_watcher =
      routed.mode != UnderWatch::read && routed.mode != UnderWatch::administer;
  // See add_dsn_option().
  const char* const url = std::getenv("DATABASE_URL");
  if (routed.database.dsn.empty() && url != nullptr && use.url == DatabaseUrl::preferred) {
    routed.database.dsn = url;
  }
  const std::shared_ptr<PrivateAddress> address = running_private_server(routed.database.dsn);
  // The watcher's role is limited to its kinds.
  const char* const role = routed.mode == UnderWatch::administer ? "postgres" : "ql3_watch";
  if (address) {
    replaced_dsn() = std::exchange(routed.database.dsn, address->dsn(role));
    CLI::Option* const dsn = command.get_option("--dsn");
    dsn->clear();
    dsn->add_result(routed.database.dsn);
    dsn->run_callback();
  }
  return [routed, run, address, needs_watcher] {
    try {
      return needs_watcher ? run_with_watcher(routed, run) : run();
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::not_ready || !depends_on_watcher(routed.database)) throw;
      throw StoreError(StoreCode::not_ready,
                       "\"ql3 watch\" is not running for this database on this host, as this user "
                       "and with this QL3_STATE_DIR. "
                       "Without a watcher, the jobs of dead workers are not requeued. Start it, "
                       "run this command where it runs, or pass its --control database as --dsn");
    }
  };
}

}  // namespace ql3::cli::watch
