// ql3 watch: attach and supervise in one command, with or without the extension.
#include <algorithm>
#include <csignal>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>

#include <fmt/ranges.h>

#include "cli/exit_code.hpp"
#include "cli/log.hpp"
#include "cli/options/database.hpp"
#include "cli/presets/registration.hpp"
#include "cli/supervise/supervise.hpp"
#include "cli/watch/bridge/bridge.hpp"
#include "cli/watch/bridge/mirror_schema.hpp"
#include "cli/watch/server/private_server.hpp"
#include "cli/watch/setup.hpp"
#include "cli/watch/bridge/synchronizer.hpp"
#include "client/base/heartbeat.hpp"

namespace ql3::cli::watch {

namespace {

struct WatchOptions {
  std::string url;
  std::string control;
  std::string state;
  SetupRequest setup;
  SuperviseOptions supervise;
};

// A probe without "KIND=" applies to every kind.
std::vector<std::string> probes_for_kinds(const std::vector<std::string>& probes,
                                          const std::vector<std::string>& kinds) {
  std::vector<std::string> expanded;
  for (const std::string& probe : probes) {
    if (probe.find('=') < probe.find(':')) {
      expanded.push_back(probe);
    } else {
      for (const std::string& kind : kinds) expanded.push_back(fmt::format("{}={}", kind, probe));
    }
  }
  return expanded;
}

// The thread blocks all signals, which supervise() handles.
std::unique_ptr<Heartbeat> repeat_in_background(const std::function<void()>& step) {
  sigset_t all, previous;
  sigfillset(&all);
  pthread_sigmask(SIG_BLOCK, &all, &previous);
  auto thread = std::make_unique<Heartbeat>(boot_clock(), BootClock::now(), Milliseconds(250),
                                            [step](Clock::Time) {
                                              step();
                                              return Heartbeat::Went::well;
                                            });
  pthread_sigmask(SIG_SETMASK, &previous, nullptr);
  return thread;
}

std::vector<Source> describe_watched(const ConnectionOptions& queue,
                                     const std::vector<SourceName>& names, bool has_probe) {
  Remote remote(queue);
  std::vector<Source> sources;
  for (const SourceName& name : names) {
    const Source& source = sources.emplace_back(describe_source(remote, name));
    if (!has_probe && !source.has("worker_name") && !source.has("incarnation_state")) {
      throw std::invalid_argument(
          fmt::format("kind {} needs --probe: its view has no column worker_name", source.kind));
    }
  }
  return sources;
}

int supervise_through_bridge(WatchOptions& options, const std::vector<SourceName>& names) {
  SuperviseOptions& supervising = options.supervise;
  const ConnectionOptions queue = connection_to(options.setup.database, "ql3 watch");
  const std::vector<Source> sources = describe_watched(queue, names, !supervising.probes.empty());
  std::optional<PrivateServer> server;
  if (options.control.empty()) {
    const auto state = state_directory(options.state, queue.dsn);
    log::info("starting a private server in {}", state.string());
    server.emplace(state).open(supervising.kinds);
    options.control = server->dsn();
  }
  const ConnectionOptions control = connection_to({options.control}, "ql3 watch");
  {
    Connection connection(control);
    install_mirrors(connection, sources, server.has_value());
  }
  Synchronizer synchronizer(queue, control, sources);
  synchronizer.start();
  const auto background = repeat_in_background([&] {
    if (server) server->maintain();
    synchronizer.step();
  });
  Bridge bridge(queue, control, sources);
  supervising.dsns = {options.control};
  return supervise(supervising, {&bridge, &bridge, std::bind_front(&Bridge::heartbeat, &bridge),
                                 [&] { return synchronizer.has_unmirrored_jobs(); }});
}

// An extension that was installed later knows nothing of the holds that watchers have stored.
bool needs_bridge(const WatchOptions& options) {
  if (!options.control.empty()) return true;
  Connection queue(connection_to(options.setup.database));
  if (!presets::has_extension(queue)) return true;
  for (const SourceName& source : registered_sources(queue)) {
    const std::string holds =
        fmt::format("SELECT 1 FROM {}.ql3_watch_holds LIMIT 1", source.schema);
    if (queue.query(holds.c_str(), {}, act_limit).rows() == 0) continue;
    log::warn("not using the database's extension while {}.ql3_watch_holds has pauses or parks",
              source.schema);
    return true;
  }
  return false;
}

int watch_queues(WatchOptions options) {
  SuperviseOptions& supervising = options.supervise;
  if (!options.url.empty()) options.setup.database.dsn = options.url;
  options.setup.database.json = supervising.json;
  for (std::string& kind : supervising.kinds) std::replace(kind.begin(), kind.end(), '-', '_');
  options.setup.kinds = supervising.kinds;

  const bool bridged = needs_bridge(options);
  const std::vector<SourceName> sources = set_up_sources(options.setup, bridged);
  if (sources.empty()) return done;
  std::vector<std::string> kinds;
  for (const SourceName& source : sources) kinds.push_back(source.kind);
  for (const std::string& kind : supervising.kinds) {
    if (std::find(kinds.begin(), kinds.end(), kind) != kinds.end()) continue;
    throw std::invalid_argument(fmt::format("found no queue of kind {}", kind));
  }
  supervising.probes = probes_for_kinds(supervising.probes, kinds);
  if (bridged) {
    supervising.kinds = kinds;
    return supervise_through_bridge(options, sources);
  }
  log::info("using the ql3 extension in the queue's database");
  supervising.dsns = {options.setup.database.dsn};
  return supervise(supervising);
}

const Command watch_command(
    Group::first_day, "watch", "find the job queue and recover its jobs; needs no extension",
    {DatabaseUrl::preferred, UnderWatch::direct}, [](CLI::App& app) -> Run {
      const auto options = std::make_shared<WatchOptions>();
      app.add_option("URL", options->url, "the queue's database; overrides --dsn")
          ->check(blank_fault);
      add_dsn_option(app, options->setup.database.dsn);
      CLI::Option* const control =
          app.add_option("--control", options->control, "use the extension in this other database")
              ->check(blank_fault)
              ->type_name("DSN");
      app.add_option(
             "--state", options->state,
             "directory for private servers (default: QL3_STATE_DIR, then ~/.local/state/ql3)")
          ->check(blank_fault)
          ->type_name("DIR")
          ->excludes(control);
      CLI::Option* const view = app.add_option("--view", options->setup.view,
                                               "source view of a custom queue; needs --kind")
                                    ->check(blank_fault);
      view->needs(app.add_option("--transition", options->setup.transition,
                                 "function that requeues a job of that view")
                      ->check(blank_fault)
                      ->needs(view));
      add_consent_options(app, options->setup.consent);
      add_supervise_options(app, options->supervise);
      app.footer("Example: DATABASE_URL=postgres://app@db.example.com/app ql3 watch");
      return [options] { return watch_queues(*options); };
    });

}  // namespace

}  // namespace ql3::cli::watch
