#include "cli/watch/routing.hpp"

#include <algorithm>
#include <cstdlib>
#include <initializer_list>
#include <memory>
#include <thread>
#include <utility>

#include "cli/exit_code.hpp"
#include "cli/log.hpp"
#include "cli/presets/queue.hpp"
#include "cli/watch/source.hpp"
#include "cli/watch/state_directory.hpp"
#include "client/input/names.hpp"

namespace ql3::cli::watch {

namespace {

constexpr auto watcher_response_limit = std::chrono::seconds(12);
constexpr auto watcher_lookup_limit = std::chrono::seconds(5);

struct RoutedCommand {
  std::string name;
  DatabaseOptions database;
  Parameter kind;
  std::vector<std::string> ids;
  bool dry_run;

  bool is(std::initializer_list<std::string_view> names) const {
    return std::find(names.begin(), names.end(), name) != names.end();
  }
};

Parameter typed_option(const CLI::App& command, const char* name) {
  const CLI::Option* const option = command.get_option_no_throw(name);
  if (option == nullptr || option->count() == 0) return std::nullopt;
  return option->results().back();
}

// The schema counts only if its owner holds a profile, because its tables can run code.
bool has_mirrors(Connection& control) {
  try {
    return control
               .query(R"(
        SELECT 1 FROM pg_catalog.pg_namespace AS mirrors, pg_catalog.pg_namespace AS extension
          JOIN pg_catalog.pg_proc AS attach ON attach.pronamespace = extension.oid
         WHERE mirrors.nspname = 'ql3_watch' AND extension.nspname = 'ql3'
           AND attach.proname = 'ql3_attach_source'
           AND pg_catalog.has_function_privilege(mirrors.nspowner, attach.oid, 'EXECUTE')
           AND NOT pg_catalog.pg_is_in_recovery())",
                      {}, watcher_lookup_limit)
               .rows() > 0;
  } catch (const StoreError&) {
    return false;  // the command reports the error itself
  }
}

// One synchronization by the watcher, which starts after this request.
class WatcherRequest {
 public:
  WatcherRequest(Connection& control, const RoutedCommand& command) : control_(control) {
    const Parameter parameters[] = {command.kind, array_parameter(command.ids)};
    keys_ = control
                .query(R"(
        WITH made AS (
          INSERT INTO ql3_watch.requests (request, kind, id)
          SELECT pg_catalog.gen_random_uuid(), kind, id FROM ql3_watch.unmirrored_jobs
            LEFT JOIN pg_catalog.unnest($2::text[]) AS id ON pg_catalog.octet_length(id) <= 255
           WHERE kind = coalesce($1, kind) RETURNING request)
        SELECT pg_catalog.array_agg(request) FROM made)",
                       parameters, act_limit)
                .optional_text(0, 0);
  }

  bool concerns_a_mirror() const { return keys_.has_value(); }

  bool wait() {
    const Clock::Time deadline = BootClock::now() + watcher_response_limit;
    while (read().text(0, 0) == "f") {
      if (BootClock::now() > deadline) return false;
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
    }
    return true;
  }

  // Why an operator's verdict since the request was not applied.
  Parameter result() { return read().optional_text(0, 1); }

 private:
  Result read() {
    return control_.query(
        "SELECT pg_catalog.bool_and(served), pg_catalog.max(result)"
        " FROM ql3_watch.requests WHERE request = ANY ($1)",
        {&keys_, 1}, act_limit);
  }

  Connection& control_;
  Parameter keys_;
};

int run_with_watcher(const RoutedCommand& command, const Run& run) {
  Connection control(connection_to(command.database));
  if (!has_mirrors(control)) {
    control.drop();
    return run();
  }
  WatcherRequest before(control, command);
  if (!before.concerns_a_mirror()) return run();
  // A pause must not wait for a database that is down.
  if (command.name != "pause" && !before.wait()) {
    log::warn("\"ql3 watch\" could not refresh its copy of the queue");
  }
  const int code = run();
  if (command.name == "explain" || command.dry_run) return code;

  if (!WatcherRequest(control, command).wait()) {
    log::error("the queue's database has not confirmed this change; {}",
               command.name == "requeue" ? "check the job with \"ql3 explain\""
                                         : "\"ql3 watch\" will store it there as soon as it can");
    return unreachable;
  }
  const Parameter result = before.result();
  if (command.name != "requeue" || !result) return code;
  log::error("the queue's database did not confirm the requeue: {}", *result);
  return not_converged;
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

// Set at most once, before the command runs.
Parameter& replaced_dsn() {
  static Parameter dsn;
  return dsn;
}

}  // namespace

std::string typed_dsn(const std::string& dsn) { return replaced_dsn().value_or(dsn); }

Run route_command(CLI::App& command, Run run) {
  RoutedCommand routed{
      command.get_name(),
      {typed_option(command, "--dsn").value_or(""), typed_option(command, "--json").has_value()},
      typed_option(command, "KIND"),
      {},
      typed_option(command, "--dry-run").has_value()};
  if (const CLI::Option* const ids = command.get_option_no_throw("ID")) routed.ids = ids->results();
  if (routed.kind && input::same_name(*routed.kind, "dispatch")) return run;
  if (routed.name == "detach" && !routed.dry_run) {
    return [routed, run] { return detach_watched(routed, run); };
  }
  const bool needs_watcher =
      routed.is({"explain", "park", "pause", "release", "requeue", "resume"});
  if (!needs_watcher && !routed.is({"audit", "prune", "ready", "status", "top", "verify", "web"})) {
    return run;
  }
  // See add_dsn_option().
  const char* const url = std::getenv("DATABASE_URL");
  if (routed.database.dsn.empty() && url != nullptr && routed.is({"requeue", "web"})) {
    routed.database.dsn = url;
  }
  const std::shared_ptr<PrivateAddress> address = running_private_server(routed.database.dsn);
  // These cover the whole database, and the watcher's role is limited to its kinds.
  const char* const role = routed.is({"audit", "prune", "verify"}) ? "postgres" : "ql3_watch";
  if (address) {
    replaced_dsn() = std::exchange(routed.database.dsn, address->dsn(role));
    CLI::Option* const dsn = command.get_option("--dsn");
    dsn->clear();
    dsn->add_result(routed.database.dsn);
    dsn->run_callback();
  }
  return [routed, run, address, needs_watcher] {
    return needs_watcher ? run_with_watcher(routed, run) : run();
  };
}

}  // namespace ql3::cli::watch
