#include "cli/presets/attach_options.hpp"

#include <chrono>

#include "cli/base/choice.hpp"

namespace ql3::cli::presets {

namespace {

constexpr const char* table_group = "Any job table";

void add_sql_option(CLI::App& app, const char* name, const char* type,
                    std::optional<std::string>& into, const char* about) {
  app.add_option_function<std::string>(
         name, [&into](const std::string& text) { into = text; }, about)
      ->type_name(type)
      ->group(table_group);
}

CLI::Option* add_time_limit(CLI::App& app, const char* name, std::optional<Milliseconds>& into,
                            const char* about) {
  return app
      .add_option_function<std::string>(
          name,
          [&into](const std::string& text) {
            into = text == "off" ? Milliseconds(0) : parse_duration(text);
          },
          about)
      ->check([](const std::string& text) -> std::string {
        if (text == "off") return {};
        return duration_fault(text, std::chrono::seconds(1), std::chrono::days(30));
      })
      ->type_name("TIME|off");
}

void add_last_attempt_delay(CLI::App& app, std::optional<Milliseconds>& into) {
  static constexpr auto is_off = [](const std::string& text) {
    return text == "0" || text == "off";
  };
  app.add_option_function<std::string>(
         "--last-attempt-delay",
         [&into](const std::string& text) {
           into = is_off(text) ? Milliseconds(0) : parse_duration(text);
         },
         "after two or more deaths, postpone a job's last attempt by this time and up to a third "
         "more, so that it outlasts a bad deploy; also the longest wait after a shutdown (default "
         "30min)")
      ->check([](const std::string& text) -> std::string {
        return is_off(text) ? "" : duration_fault(text, Milliseconds(0), std::chrono::days(7));
      })
      ->type_name("TIME|0");
}

}  // namespace

CLI::Option* add_queue_schema(CLI::App& app, std::string& into) {
  return app.add_option("--schema", into, "schema of the queue's tables (default: detected)")
      ->check([](const std::string& name) -> std::string {
        return name.empty() || name.size() > 63 ? "a schema name has 1 to 63 bytes" : "";
      })
      ->type_name("NAME");
}

void add_lock_limits(CLI::App& app, LockLimits& into) {
  add_duration(app, "--lock-wait", into.wait, std::chrono::seconds(1), std::chrono::hours(24),
               "how long to retry while the queue's table is locked (default 10min)");
  add_duration(app, "--lock-limit", into.hold, Milliseconds(300), std::chrono::minutes(5),
               "how long a change may block the queue's writers (default 800ms)")
      ->envname("QL3_LOCK_LIMIT");
}

CLI::Option* add_queue_options(CLI::App& app, AttachRequest& into) {
  app.add_option("--max-deaths", into.max_deaths,
                 "fail a job when this many of its workers have died (default: the queue's "
                 "attempt limit; without one, 5, or 50 for pgqueuer and 35 for delayed_job)")
      ->check(CLI::Range(1, 1'000'000));
  add_time_limit(
      app, "--max-runtime", into.max_runtime,
      "stop the worker of a job that has run for longer than this, and requeue the job (needs "
      "ql3 run; default off)");
  app.add_option_function<std::string>(
         "--then", [&into](const std::string& text) { into.table.then = text; },
         "runs with each requeue, or with each failure if jobs are never requeued; the row is "
         "\"job\"")
      ->type_name("STATEMENT");
  app.add_option_function<std::string>(
         "--then-failed", [&into](const std::string& text) { into.table.then_failed = text; },
         "runs when ql3 fails or cancels a job; like --then, it is a single statement")
      ->type_name("STATEMENT");
  CLI::Option* const no_trigger = app.add_flag_callback(
      "--no-trigger", [&into] { into.form = Form::column; },
      "add no trigger, and find $QL3_WORKER in the worker name that the queue stores");
  app.add_flag_callback(
         "--trigger", [&into] { into.form = Form::trigger; },
         "undo an earlier --no-trigger or --worker")
      ->excludes(no_trigger);

  TableRequest& table = into.table;
  CLI::Option* const name =
      app.add_option("--table", table.name, "a job table without a preset, spelled as in SQL")
          ->check(blank_fault)
          ->type_name("NAME")
          ->group(table_group);
  add_sql_option(app, "--running", "CONDITION", table.running,
                 "true while a worker has the job; compares columns with constants");
  add_sql_option(app, "--requeue", "ASSIGNMENTS", table.requeue, "SET list that requeues a job");
  add_sql_option(app, "--worker", "COLUMN", table.worker,
                 "the worker's name, which contains $QL3_WORKER; adds no trigger to the table");
  add_sql_option(app, "--started", "COLUMN", table.started,
                 "the time at which that worker took the job; needed with --worker");
  add_time_limit(app, "--result-wait", into.result_wait,
                 "with --worker, the time in which another process may still record a job's "
                 "result, after its worker was shut down or exited with status 0 (default 60s)")
      ->group(table_group);
  add_sql_option(app, "--fail", "ASSIGNMENTS", table.fail,
                 "SET list for a job's last death (default: leave the job to the operator)");
  add_sql_option(app, "--fail-when", "CONDITION", table.fail_when,
                 "true if the job has no attempt left, so that --fail applies");
  add_sql_option(app, "--type", "EXPRESSION", table.type, "the job's type, for display");
  add_sql_option(app, "--pid", "COLUMN", table.pid,
                 "the PID of the process that runs the job, for a worker that forks");
  add_sql_option(app, "--waiting", "CONDITION", table.waiting,
                 "true while a job waits for a worker; lets ql3 report jobs that are not fetched");
  add_sql_option(app, "--due", "COLUMN", table.due, "the time from which a waiting job may run");
  add_sql_option(app, "--queue-column", "COLUMN", table.queue,
                 "names a job's queue or task, so that one without a worker is reported");
  add_sql_option(app, "--ignore-columns", "A,B", table.ignore_columns,
                 "columns of a running job that other processes may change without taking it over");
  app.add_flag_callback(
         "--inserter-runs", [&table] { table.inserter_runs = true; },
         "a process that inserts a running job also executes it")
      ->group(table_group);
  app.add_flag_callback(
         "--no-inserter-runs", [&table] { table.inserter_runs = false; },
         "undo an earlier --inserter-runs")
      ->group(table_group);

  // After the table's options, because the help shows groups in the order of their first option.
  CLI::Option* const spare = app.add_flag_callback(
      "--spare-deploys", [&into] { into.spare_deploys = true; },
      "give a job its attempt back if its worker was shut down, up to 20 times (default; needs ql3 "
      "run)");
  app.add_flag_callback(
         "--no-spare-deploys", [&into] { into.spare_deploys = false; },
         "let a shutdown use up an attempt, so that no job runs more often than its limit")
      ->excludes(spare);
  add_last_attempt_delay(app, into.last_attempt_delay);
  add_time_limit(app, "--restart-stalled", into.restart_stalled,
                 "stop an idle worker that has left due jobs waiting for this long, so that its "
                 "process manager restarts it; a process that also serves requests is restarted as "
                 "a whole (needs ql3 run, and a recovering watcher; default off)");
  app.add_option("--on-death", into.on_death, "what happens to a dead worker's job (default retry)")
      ->transform(choice_of({"retry", "fail"}));
  app.add_flag_callback(
      "--trust-pooler", [&into] { into.trust_pooler = true; },
      "accept worker names that a pooler sets; safe if every worker sets a name");
  app.add_flag_callback(
      "--no-trust-pooler", [&into] { into.trust_pooler = false; },
      "undo an earlier --trust-pooler");
  app.add_option("--objects", into.objects,
                 "where ql3's tables and functions go (default own-schema, if possible)")
      ->transform(choice_of({"own-schema", "queue-schema"}));
  CLI::Option* const no_fence = app.add_flag_callback(
      "--no-fence", [&into] { into.has_fence = false; },
      "let a worker change a job that ql3 has taken from it");
  app.add_flag_callback(
         "--fence", [&into] { into.has_fence = true; }, "undo an earlier --no-fence")
      ->excludes(no_fence);
  CLI::Option* const no_outbox = app.add_flag_callback(
      "--no-outbox", [&into] { into.has_outbox = false; },
      "remove the outbox of --on-recovery, with its undelivered events");
  app.add_flag_callback(
         "--outbox", [&into] { into.has_outbox = true; },
         "create that outbox without a watcher, as a logical subscriber needs")
      ->excludes(no_outbox);
  return name;
}

}  // namespace ql3::cli::presets
