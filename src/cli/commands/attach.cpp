// ql3 attach and ql3 detach.
#include <algorithm>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "cli/base/command.hpp"
#include "cli/queue_db/other_tools.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"
#include "cli/oncall/postponed.hpp"
#include "cli/oncall/queue_facts.hpp"
#include "cli/findings/statements.hpp"
#include "cli/base/choice.hpp"
#include "cli/presets/attach_options.hpp"
#include "cli/presets/commands.hpp"
#include "client/database/values.hpp"
#include "client/input/names.hpp"
#include "core/limits.hpp"
#include "core/names.hpp"

namespace ql3::cli {

namespace {

struct AttachOptions {
  DatabaseOptions database;
  std::string kind;
  std::string relation;
  std::string transition;
  std::optional<int> max_failures;
  std::optional<Milliseconds> max_hold;
  bool unlimited_hold = false;
  bool allow_slow = false;
  presets::AttachRequest queue;
  Consent consent;
  // The first option that was given for a relation, and the first for a preset or table.
  std::string for_relation;
  std::string for_queue;
};

struct DetachOptions {
  DatabaseOptions database;
  presets::DetachRequest request;
};

// Without the argument types the server would only say that it expects a left parenthesis.
std::string signature_fault(const std::string& text) {
  const bool good = text.find('(') != std::string::npos && text.back() == ')';
  return good ? std::string()
              : "its argument types are missing: " + text + "(text,text,timestamptz,text,jsonb)";
}

// The server says only that the function does not exist; this says what it must look like.
[[noreturn]] void refuse_transition(const StoreError& error) {
  const ServerText& server = error.server();
  throw StoreError(error.sqlstate(),
                   {server.message, server.detail,
                    "A transition is a function (judged_id text, judged_run text, judged_lost_at "
                    "timestamptz, verdict text, evidence jsonb) RETURNS boolean; name "
                    "it with its schema, like "
                    "\"app.put_back(text,text,timestamptz,text,jsonb)\"."});
}

int attach_relation(const AttachOptions& options) {
  if (options.relation.empty())
    throw CLI::RequiredError("KIND and RELATION, or --preset or --table,");
  if (only_said(options.consent.dry_run, fmt::format("attach {} as the source of kind {}",
                                                     options.relation, options.kind))) {
    return done;
  }
  // What was not given is left to the server's own defaults.
  std::string statement =
      "SELECT ql3.ql3_attach_source(kind => $1::text, relation => $2::regclass,"
      " allow_slow => $3::boolean";
  std::vector<Parameter> parameters = {options.kind, options.relation,
                                       options.allow_slow ? "true" : "false"};
  const auto add = [&](const char* name, const char* type, Parameter value) {
    parameters.push_back(std::move(value));
    statement += fmt::format(", {} => ${}::{}", name, parameters.size(), type);
  };
  if (!options.transition.empty()) add("transition", "regprocedure", options.transition);
  if (options.max_failures) add("max_failures", "integer", std::to_string(*options.max_failures));
  if (options.max_hold) add("max_hold", "interval", interval_parameter(*options.max_hold));
  if (options.unlimited_hold) add("max_hold", "interval", std::nullopt);
  statement += ")";
  Connection connection(connection_to(options.database));
  try {
    connection.query(statement.c_str(), parameters, act_limit);
  } catch (const StoreError& error) {
    const bool bare = error.sqlstate() == "42883" && error.server().hint.empty();
    if (!options.transition.empty() && bare) refuse_transition(error);
    throw;
  }
  answer(options.database, "attached");
  return done;
}

void detach_own_source(const DatabaseOptions& database, presets::DetachRequest request) {
  const Parameter parameters[] = {request.kind};
  try {
    Connection(connection_to(database))
        .query("SELECT ql3.ql3_detach_source($1::text)", parameters, act_limit);
  } catch (const StoreError& error) {
    // No source has this kind, so it may be another spelling of a preset, such as "pgboss".
    const auto preset = input::match_name(request.kind, presets::preset_names());
    if (error.code() != StoreCode::unknown_kind || !preset) throw;
    request.kind = *preset;
    if (!presets::detach_preset(database, request)) throw;
  }
}

void warn_of_postponed_jobs(const DatabaseOptions& database, const std::string& kind) {
  oncall::QueueFacts facts(connection_to(database));
  facts.read_queue(kind, [](inspect::QueueReader& reader, const presets::Queue& queue) {
    const std::vector<oncall::PostponedJob> jobs =
        oncall::read_postponed(reader, queue, oncall::Postponements::all);
    if (jobs.empty()) return;
    log::warn("the postponed jobs keep their start times, of which the last is {}",
              jobs.back().start_text());
  });
}

int detach(DetachOptions options) {
  presets::DetachRequest& request = options.request;
  // A queue's name may have "-", its kind has "_".
  std::replace(request.kind.begin(), request.kind.end(), '-', '_');
  only_said(request.dry_run, fmt::format("detach the source of kind {}", request.kind));
  warn_of_postponed_jobs(options.database, request.kind);
  const bool was_preset = presets::detach_preset(options.database, request);
  if (request.dry_run) return done;
  if (!was_preset) detach_own_source(options.database, request);
  answer(options.database, "detached");
  return done;
}

void add_preset_options(CLI::App& app, presets::AttachRequest& into) {
  app.add_option("--preset", into.preset,
                 fmt::format("attach a supported queue, after showing a summary: {}",
                             fmt::join(presets::preset_names(), ", ")))
      ->type_name("NAME");
  presets::add_queue_schema(app, into.schema);
  app.add_option(
         "--kind", into.kind,
         "kind of the queue's jobs (default: the preset's or table's name; for a second queue, "
         "followed by its schema); alone, it names an attached table to change or repair")
      ->check([](const std::string& kind) -> std::string {
        if (kind == "dispatch") return "this kind is reserved";
        return is_kind(kind) ? ""
                             : "use 1 to 63 lower-case letters, digits or underscores, beginning "
                               "with a letter";
      })
      ->type_name("NAME");
  app.add_flag("--allow-published", into.allow_published,
               "create tables although a publication includes them");
  app.add_flag("--install-only", into.install_only,
               "create the preset's objects but register no source; needs no extension");
  presets::add_lock_limits(app, into.locks);
}

void add_relation_options(CLI::App& app, AttachOptions& into) {
  app.add_option("KIND", into.kind, "the kind");
  app.add_option("RELATION", into.relation, "the view or table");
  app.add_option("--transition", into.transition,
                 "function that requeues a job, such as "
                 "\"put_back(text,text,timestamptz,text,jsonb)\"")
      ->check(signature_fault)
      ->type_name("SIGNATURE");
  app.add_option("--max-failures", into.max_failures,
                 "park a job after this many failures (default never)")
      ->check(CLI::Range(1, failure_count_max));
  CLI::Option* const hold = add_duration(
      app, "--max-hold", into.max_hold, std::chrono::seconds(1), Milliseconds(max_hold_max / 1000),
      "maximum duration of a claim, including renewals (default 1h)");
  app.add_flag("--unlimited-hold", into.unlimited_hold, "do not limit the duration of a claim")
      ->excludes(hold);
  app.add_flag("--allow-slow", into.allow_slow, "accept a source without an index on lost_at");
}

// Stores the name of the first of `options` that is on the command line.
void note_first_given(std::span<CLI::Option* const> options, std::string& into) {
  for (CLI::Option* const option : options) {
    if (!option->get_envname().empty()) continue;
    option->each([option, &into](const std::string&) {
      if (into.empty()) into = option->get_name();
    });
  }
}

Run declare_attach(CLI::App& app) {
  const auto options = std::make_shared<AttachOptions>();
  add_relation_options(app, *options);
  const std::vector<CLI::Option*> of_relation = app.get_options();
  add_preset_options(app, options->queue);
  presets::add_queue_options(app, options->queue);
  const std::vector<CLI::Option*> of_both = app.get_options();
  note_first_given(of_relation, options->for_relation);
  note_first_given(std::span(of_both).subspan(of_relation.size()), options->for_queue);
  app.footer(
      "Examples:\n  ql3 attach --preset river --schema jobs\n"
      "  ql3 attach --table jobs --running \"status = 'running'\" --requeue \"status = 'queued'\"");
  add_consent_options(app, options->consent);
  add_database_options(app, options->database);
  return [options] {
    const presets::AttachRequest& queue = options->queue;
    if (options->for_queue.empty()) return attach_relation(*options);
    const bool has_relation = !options->for_relation.empty();
    const bool is_named = !queue.preset.empty() || !queue.table.name.empty();
    if (!is_named && (queue.kind.empty() || has_relation)) {
      throw CLI::RequiresError(options->for_queue, "--preset or --table");
    }
    if (has_relation) {
      throw CLI::ExcludesError(queue.preset.empty() ? "--table" : "--preset",
                               options->for_relation);
    }
    const auto kind = presets::attach_preset(options->database, queue, options->consent);
    if (!options->consent.dry_run) {
      Connection connection(connection_to(options->database));
      watch::advise_after_setup(connection, presets::detect_queues(connection));
      watch::warn_of_lost_dumps(connection);
    }
    const bool is_sound =
        !kind || findings::check_statements(connection_to(options->database), {*kind});
    return static_cast<int>(is_sound ? done : not_converged);
  };
}

const Command attach_command(Group::setup, "attach",
                             "attach a job queue, view or table for recovery",
                             {DatabaseUrl::fallback_for_jobs, UnderWatch::direct}, declare_attach);

const Command detach_command(
    Group::setup, "detach", "stop recovering a kind, and remove its preset's objects",
    {DatabaseUrl::fallback_for_jobs, UnderWatch::unregister}, [](CLI::App& app) -> Run {
      const auto options = std::make_shared<DetachOptions>();
      app.add_option("KIND", options->request.kind, "the kind")->required();
      presets::add_queue_schema(app, options->request.schema);
      presets::add_lock_limits(app, options->request.locks);
      app.footer("Example:\n  ql3 detach river");
      add_dry_run(app, options->request.dry_run);
      app.add_flag("--yes")->description("do not ask for confirmation");
      add_database_options(app, options->database);
      return [options] { return detach(*options); };
    });

}  // namespace

}  // namespace ql3::cli
