// ql3 web: serves the on-call page on a loopback address.
#include <condition_variable>
#include <cstdio>
#include <memory>

#include "cli/base/command.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"
#include "cli/base/database.hpp"
#include "cli/base/signals.hpp"
#include "cli/screens/web/server.hpp"
#include "cli/screens/web/site.hpp"

namespace ql3::cli {

namespace {

struct WebOptions {
  DatabaseOptions database;
  std::string listen = "127.0.0.1:9189";
  bool allow_actions = false;
};

int serve_web(const WebOptions& options) {
  const SignalWatch signals("stopping", "waiting for open requests");
  web::Site site(
      {connection_to(options.database, "ql3 web"), options.database.dsn, options.allow_actions});
  const web::HttpServer server(options.listen,
                               [&](const web::Request& request) { return site.handle(request); });
  log::info("open this single-use link; {}",
            options.allow_actions ? "actions are allowed" : "the page is read-only");
  fmt::print("{}{}\n", server.url(), site.login_link());
  std::fflush(stdout);

  std::mutex mutex;
  // cppcheck-suppress localMutex ; wait() requires a lock, but there is no shared state
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait(lock, signals.shutdown().drain, [] { return false; });
  return done;
}

Run declare_web(CLI::App& app) {
  const auto options = std::make_shared<WebOptions>();
  app.add_option("--listen", options->listen, "loopback address; port 0 picks a free port")
      ->capture_default_str();
  app.add_flag("--allow-actions", options->allow_actions, "allow changes, such as requeueing jobs");
  add_dsn_option(app, options->database.dsn);
  app.footer("Example: ql3 web --allow-actions");
  return [options] { return serve_web(*options); };
}

const Command web_command(Group::first_day, "web", "show what needs attention in a browser",
                          {DatabaseUrl::preferred, UnderWatch::read}, declare_web);

}  // namespace

}  // namespace ql3::cli
