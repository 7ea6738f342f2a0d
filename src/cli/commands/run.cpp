// ql3 run: its command line. The parts are in cli/run.
#include <chrono>
#include <cstdlib>
#include <memory>
#include <stdexcept>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/command.hpp"
#include "cli/options/database.hpp"
#include "cli/options/program_words.hpp"
#include "cli/run/launch.hpp"
#include "cli/run/outer.hpp"
#include "cli/run/tag_url.hpp"
#include "client/claim_token.hpp"

namespace ql3::cli {

namespace {

struct WrapperOptions {
  DatabaseOptions database;
  std::vector<std::string> url_variables;
  wrapper::Launch launch;
};

// A URL given by mistake must not be echoed: it may contain a password.
std::string url_variable_fault(const std::string& name) {
  const bool good = !name.empty() && name.find_first_of("=:/@ ") == std::string::npos;
  return good ? "" : "expected the name of an environment variable, such as DATABASE_URL";
}

int wrap_worker(const WrapperOptions& options) {
  wrapper::Launch launch = options.launch;
  launch.database = connection_to(options.database, "ql3 run");
  // Warnings about sessions that ended by themselves do not belong in the worker's output.
  launch.database.on_notice = nullptr;
  launch.tag = "ql3:" + random_hex(8);
  launch.pid = getpid();
  launch.started = BootClock::now();

  const std::string name = launch.trust_pooler ? launch.tag + " - trusted" : launch.tag;
  launch.environment["PGAPPNAME"] = name;
  for (const std::string& variable : options.url_variables) {
    const char* const url = std::getenv(variable.c_str());
    const auto tagged = wrapper::tagged_url(url == nullptr ? "" : url, name);
    if (!tagged) {
      throw std::invalid_argument(fmt::format("--tag-url: environment variable {} {}", variable,
                                              url == nullptr ? "is not set" : "is not a URL"));
    }
    launch.environment[variable] = *tagged;
  }
  unsetenv("PGAPPNAME");
  return wrapper::run_outer(launch);
}

Run declare_wrapper(CLI::App& app) {
  const auto options = std::make_shared<WrapperOptions>();
  wrapper::Launch& launch = options->launch;
  add_program_words(app, "COMMAND", launch.command, "the worker and its arguments, after --");
  app.positionals_at_end();
  add_duration(app, "--lease", launch.lease, std::chrono::seconds(1), std::chrono::hours(1),
               "freeze the worker after this long without a renewal (default 30s)");
  app.add_flag("--no-freeze", launch.no_freeze,
               "only record exits: never freeze the worker, and never let its lease expire");
  app.add_option("--tag-url", options->url_variables,
                 "also set application_name in the URL in this environment variable (for pg-boss)")
      ->check(url_variable_fault)
      ->allow_extra_args(false)
      ->type_name("VARIABLE");
  app.add_option("--schema", launch.schemas,
                 "register only with the queues in this schema, and trust their owner")
      ->check(blank_fault)
      ->allow_extra_args(false)
      ->type_name("NAME");
  app.add_flag("--trust-pooler", launch.trust_pooler,
               "assert that the pooler never leaves one client's application_name to another");
  add_dsn_option(app, options->database.dsn);
  app.footer(
      "Exits with the worker's status. Connect as the worker's database role.\n\n"
      "Example:\n  ql3 run -- node worker.js");
  return [options] { return wrap_worker(*options); };
}

const Command wrapper_command(
    Group::first_day, "run",
    "run a worker, so that its jobs are requeued even if its host vanishes",
    {DatabaseUrl::preferred, UnderWatch::direct}, declare_wrapper);

}  // namespace

}  // namespace ql3::cli
