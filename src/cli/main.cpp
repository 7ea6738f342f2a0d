// The program ql3.
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <iostream>
#include <optional>
#include <stdexcept>
#include <string>
#include <vector>

#include <fcntl.h>
#include <fmt/format.h>
#include <malloc.h>
#include <unistd.h>

#include "cli/base/command.hpp"
#include "cli/queue_db/kind_names.hpp"
#include "cli/base/database_in_use.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/hint.hpp"
#include "cli/base/log.hpp"
#include "cli/base/database.hpp"
#include "cli/base/choice.hpp"
#include "cli/base/help.hpp"
#include "cli/base/output.hpp"
#include "cli/setup/detach.hpp"
#include "cli/watch/route_command.hpp"
#include "client/database/abandoned_statement.hpp"
#include "client/database/session_jit.hpp"
#include "client/input/secrets.hpp"

// libldap and librtmp, which come with our libraries and are not used here, link GnuTLS. Its
// initialization at load takes almost 1 MiB of resident memory; skipped here, it is done by whoever
// uses GnuTLS (both call it themselves). GnuTLS looks for this function in the program.
extern "C" __attribute__((visibility("default"))) int _gnutls_global_init_skip() { return 1; }

namespace {

using namespace ql3;
using namespace ql3::cli;

// On a first day, a missing extension means only that ql3 setup has not run yet.
Run explain_missing_setup(Run run) {
  return [run = std::move(run)]() -> int {
    try {
      return run();
    } catch (const StoreError& error) {
      if (!lacks_extension(error) || log::is_on_terminal()) throw;
      log::error("not_ready: ql3 is not set up in this database");
      log::explain("hint", hint_for(error));
      return exit_code_of(error);
    }
  };
}

int refuse(const std::string& why) {
  std::cerr << (log::is_on_terminal() ? "error: " : "") << printable(input::redact_secrets(why))
            << "\nRun with --help for more information.\n";
  return usage;
}

// Where the command takes its database from. Call this after the fallback to DATABASE_URL.
std::string database_setting(const CLI::App& command, const std::vector<std::string>& words,
                             DatabaseUrl use) {
  const auto is_given = [&](const char* name) {
    const CLI::Option* const option = command.get_option_no_throw(name);
    return option != nullptr && option->count() > 0;
  };
  const auto is_dsn = [](const std::string& word) {
    return word.substr(0, word.find('=')) == "--dsn";
  };
  if (is_given("URL")) return "the URL";
  if (std::any_of(words.begin(), std::ranges::find(words, "--"), is_dsn)) return "--dsn";
  if (is_given("--dsn")) return std::getenv("QL3_DSN") != nullptr ? "QL3_DSN" : "DATABASE_URL";
  return use == DatabaseUrl::preferred && std::getenv("DATABASE_URL") != nullptr ? "DATABASE_URL"
                                                                                 : "";
}

// A wrapper runs beside each worker, and should not keep the help of every other command.
void free_other_commands(CLI::App& program, const CLI::App& command) {
  for (CLI::App* const each : program.get_subcommands({})) {
    if (each != &command) program.remove_subcommand(each);
  }
}

// Answers an exit code where nothing is left to run, as after --help.
std::optional<int> read_command_line(CLI::App& program, int argc, char** argv, std::string& level,
                                     Run& run) {
  program.name("ql3");
  program.description(
      "Requeue jobs whose worker has died, and run commands at most once.\n"
      "To begin, set QL3_DSN, run 'ql3 setup', and start each worker with "
      "'ql3 run --presume-dead 60s -- COMMAND'.\n"
      "Run 'ql3 help SUBCOMMAND' for options and examples.\n"
      "Exit codes: 0 success; 1 work remains or a check failed; 2 usage error; 3 database not "
      "ready; "
      "4 database unreachable. Commands that run a program have additional codes.");
  use_readable_help(program);
  program.require_subcommand(1);
  program.set_version_flag("--version", "ql3 " QL3_VERSION);
  program.add_option("--log-level", level, "minimum severity of messages on standard error")
      ->transform(choice_of({"debug", "info", "warning", "error"}))
      ->capture_default_str();
  DatabaseUse database = named_database_only;
  Command::add_all(program, run, database);
  accept_preset_names(program);
  const std::vector<std::string> words(argv, argv + argc);
  if (words.size() < 2) {
    std::cerr << program.help();
    return usage;
  }
  try {
    if (words[1] == "help") {
      print_help_for(program, {words.begin() + 2, words.end()});
      return done;
    }
    reject_split_dsn(words);
    program.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    if (error.get_exit_code() == 0) return program.exit(error);
    return refuse(describe_usage_error(program, error));
  }
  log::set_least(level);
  CLI::App& command = *program.get_subcommands().front();
  const std::string& name = command.get_name();
  if (const std::string fault = two_databases_fault(command, database.url); !fault.empty())
    return refuse(fault);
  apply_database_url_fallback(command, database.url);
  note_database_in_use(command, database.url);
  const bool is_dispatch =
      is_in_group(command, Group::dispatches) ||
      (name == "explain" && command.get_option("KIND")->as<std::string>() == "dispatch");
  set_invocation({name, is_dispatch, database_setting(command, words, database.url)});
  run = database.under_watch == UnderWatch::unregister
            ? watch::with_unregistration(command, run)
            : watch::route_command(command, database, run);
  if (!is_dispatch && (name == "status" || name == "explain" || name == "web" || name == "requeue"))
    run = explain_missing_setup(run);
  if (name == "run" || name == "web") log::begin_service();
  // These four time their own statements, so they get no additional one.
  if (name != "run" && name != "dispatch" && name != "supervise" && name != "watch") {
    sessions_avoid_jit = true;
    cancel_abandoned_statements();
  }
  free_other_commands(program, command);
  return std::nullopt;
}

int parse_and_run(int argc, char** argv) {
  std::string level = "info";
  CLI::App program;  // outlives `run`, which may refer to its options
  Run run;
  if (const auto code = read_command_line(program, argc, argv, level, run)) return *code;
  try {
    const int code = run();
    log_place_if_unnamed();
    return code;
  } catch (const StoreError& error) {
    log_failure(error);
    return exit_code_of(error);
  } catch (const CLI::ParseError& error) {
    return refuse(error.what());
  } catch (const std::invalid_argument& error) {
    log::error("{}", error.what());
    return usage;
  }
}

// A standard stream that our caller has closed would give its number to the next connection, and
// output would go into that. So it is opened here, for the wrong direction: using it is still an
// error.
void hold_standard_streams() {
  for (int number = 0; number <= 2; ++number) {
    if (fcntl(number, F_GETFD) < 0) open("/dev/null", number == 0 ? O_WRONLY : O_RDONLY);
  }
}

// The exit code, unless output was lost: then it is not "done".
int printed(int code) {
  errno = 0;
  if (std::fflush(stdout) == 0 && std::ferror(stdout) == 0) return code;
  const std::string why = errno == 0 ? "" : fmt::format(": {}", std::strerror(errno));
  log::error("standard output cannot be written{}", why);
  return code == done ? static_cast<int>(not_converged) : code;
}

}  // namespace

int main(int argc, char** argv) {
#ifdef M_ARENA_MAX
  // Threads here run one after another, so a heap for each would only hold free memory.
  mallopt(M_ARENA_MAX, 1);
  // A fixed threshold, which otherwise grows with the largest answer ever seen.
  mallopt(M_TRIM_THRESHOLD, 128 * 1024);
#endif
  hold_standard_streams();
  log::begin();
  try {
    return printed(parse_and_run(argc, argv));
  } catch (const std::exception& error) {
    log::error("{}{}", std::ferror(stdout) != 0 ? "standard output cannot be written: " : "",
               error.what());
  }
  return not_converged;
}
