// ql3 prune and ql3 forget.
#include <memory>
#include <string>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/command.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/output.hpp"
#include "cli/base/retention.hpp"
#include "core/limits.hpp"

namespace ql3::cli {

namespace {

struct PruneOptions {
  DatabaseOptions database;
  std::string older_than;
  int batch = 1000;
  bool dry_run = false;
};

struct ForgetOptions {
  DatabaseOptions database;
  std::string request;
  std::string reason;
  Consent consent;
};

// The last call of a prune reads every recovery state.
constexpr Clock::Length removal_limit = std::chrono::minutes(10);

// Calls a function that answers how much it did, until that is nothing, and prints the sum.
void remove_all(const DatabaseOptions& options, const char* what, const char* statement,
                std::span<const Parameter> parameters) {
  Connection connection(connection_to(options));
  long long total = 0;
  for (;;) {
    const long long more = connection.query(statement, parameters, removal_limit).integer(0, 0);
    if (more == 0) break;
    total += more;
  }
  fmt::print("{}\n", options.json ? json_text(nlohmann::json({{what, total}}))
                                  : fmt::format("{} {}", what, total));
}

int prune(const PruneOptions& options) {
  const std::string interval = retention_interval(options.older_than, options.database);
  if (only_said(options.dry_run,
                fmt::format("remove records that finished more than {} ago, {} rows at a time",
                            options.older_than, options.batch))) {
    return done;
  }
  const Parameter parameters[] = {interval, std::to_string(options.batch)};
  remove_all(options.database, "removed", "SELECT ql3.ql3_prune($1::interval, $2::integer)",
             parameters);
  return done;
}

int forget(const ForgetOptions& options) {
  if (!agreed(options.consent,
              fmt::format("let the items of request {} be dispatched again", options.request))) {
    return options.consent.dry_run ? done : not_converged;
  }
  const Parameter parameters[] = {options.request, options.reason};
  remove_all(options.database, "forgotten", "SELECT ql3.ql3_forget($1::text, $2::text)",
             parameters);
  return done;
}

const Command prune_command(Group::records, "prune",
                            "delete old history; pruned dispatches leave a tombstone",
                            {DatabaseUrl::ignored, UnderWatch::administer},
                            [](CLI::App& app) -> Run {
                              const auto options = std::make_shared<PruneOptions>();
                              app.add_option(
                                     "--older-than", options->older_than,
                                     "minimum age, such as 30d; months and years are not accepted")
                                  ->type_name("TIME")
                                  ->required();
                              app.add_option("--batch", options->batch, "rows per transaction")
                                  ->check(CLI::Range(1, prune_batch_max))
                                  ->capture_default_str();
                              add_dry_run(app, options->dry_run);
                              add_database_options(app, options->database);
                              app.footer("Example: ql3 prune --older-than 30d");
                              return [options] { return prune(*options); };
                            });

const Command forget_command(
    Group::dispatches, "forget",
    "delete a request's tombstones, so that it can be dispatched again", named_database_only,
    [](CLI::App& app) -> Run {
      const auto options = std::make_shared<ForgetOptions>();
      app.add_option("REQUEST", options->request, "the request uid")->required();
      add_reason(app, options->reason);
      add_consent_options(app, options->consent);
      add_database_options(app, options->database);
      app.footer(
          "The audit log keeps the request uid, so this erases no personal data.\n\n"
          "Example: ql3 forget order-17 --reason 'the order number is reused' --yes");
      return [options] { return forget(*options); };
    });

}  // namespace

}  // namespace ql3::cli
