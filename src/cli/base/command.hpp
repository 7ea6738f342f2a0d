// The commands of the program ql3, and what they share.
#pragma once

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include <CLI/CLI.hpp>
#include <fmt/format.h>

#include "client/connection.hpp"
#include "client/duration.hpp"

namespace ql3::cli {

// What a command does once its options were read. Returns the exit code; throws StoreError,
// std::invalid_argument or CLI::ParseError. Results go to standard output, everything else to
// standard error. The command's CLI::App and its options exist until it returns.
using Run = std::function<int()>;

// Where --help lists a command.
enum class Group { first_day, targets, setup, dispatches, records };

bool is_in_group(const CLI::App& command, Group group);

// What DATABASE_URL means to a command when neither --dsn nor QL3_DSN is given.
enum class DatabaseUrl {
  ignored,            // a dispatch must never move to another database
  fallback,           // used only if libpq's default fails, because version 1.0 ignored it
  fallback_for_jobs,  // the same, unless the command names the built-in kind "dispatch"
  preferred,          // used before libpq's default; the command calls add_dsn_option()
};

// What a command does if "ql3 watch" supervises its database.
enum class UnderWatch {
  direct,           // connects to the database that it was given
  read,             // connects to the control database
  administer,       // the same, as the superuser, because it covers all kinds
  refresh_first,    // first waits for the watcher to read the queue
  refresh_briefly,  // the same, but the watcher's copy will do if that takes long or fails
  change,           // like refresh_first, and then waits until the queue's database has the change
  change_at_once,   // waits only afterwards, so that a database that is down cannot delay it
  unregister,       // connects to the queue's database, and removes the watcher's registration
};

struct DatabaseUse {
  DatabaseUrl url;
  UnderWatch under_watch;
};

inline constexpr DatabaseUse named_database_only{DatabaseUrl::ignored, UnderWatch::direct};

// A subcommand. Whoever adds one defines a constant of this type in a file of commands/, and is
// done.
class Command {
 public:
  // `declare` adds the options and returns what runs. REQUIRES: made before main().
  Command(Group group, const char* name, const char* about, DatabaseUse database,
          Run (*declare)(CLI::App&));

  // Adds all commands; reading the command line then sets `run` and `database`.
  static void add_all(CLI::App& program, Run& run, DatabaseUse& database);

 private:
  Group group_;
  const char* name_;
  const char* about_;
  DatabaseUse database_;
  Run (*declare_)(CLI::App&);
};

// What every command on one database takes.
struct DatabaseOptions {
  std::string dsn;
  bool json = false;
};

inline constexpr const char* dsn_help = "database URL or libpq connection string";

void add_database_options(CLI::App& app, DatabaseOptions& into);

// The last value that was given for an option, if the command has it.
Parameter typed_option(const CLI::App& command, const char* name);

inline constexpr const char* operator_name = "ql3 operator";

// `name` is the application_name at the server. Its warnings are logged.
ConnectionOptions connection_to(const DatabaseOptions& options, const char* name = operator_name);

inline constexpr Clock::Length act_limit = std::chrono::seconds(30);

// An option whose value is a duration between `least` and `most`, both named in the refusal.
template <typename Length>
CLI::Option* add_duration(CLI::App& app, const std::string& name, Length& into, Milliseconds least,
                          Milliseconds most, const std::string& about) {
  const CLI::Validator in_range(
      [least, most](const std::string& text) { return duration_fault(text, least, most); },
      fmt::format("{}..{}", to_text(least), to_text(most)));
  return app
      .add_option_function<std::string>(
          name, [&into](const std::string& text) { into = *parse_duration(text); }, about)
      ->check(in_range)
      ->type_name("TIME");
}

// Refuses an empty word, as an unset variable of a shell leaves it: it would mean something else
// than no word.
std::string blank_fault(const std::string& text);

void add_reason(CLI::App& app, std::string& into);

// --dry-run, for acts that are not confirmed by a question.
void add_dry_run(CLI::App& app, bool& into);
// With --dry-run: prints what would be done, and answers true.
bool only_said(bool dry_run, std::string_view what);

// How an act that cannot be taken back is confirmed.
struct Consent {
  bool dry_run = false;
  bool yes = false;
};

void add_consent_options(CLI::App& app, Consent& into);

// Says what is about to be done. True when it is to be done: --yes, or a person at the terminal
// said so. False after --dry-run or a no. std::invalid_argument where nobody can be asked.
bool agreed(const Consent& consent, std::string_view what);

// Prints the word that a function answered.
void answer(const DatabaseOptions& options, std::string_view word);

// Prints the result of an action, and returns the exit code: done if it is `good`.
int report_act(const DatabaseOptions& options, std::string_view word, std::string_view good);

// Runs a statement that answers one word and prints it: done when the word is `good`.
int act(const DatabaseOptions& options, const char* statement,
        std::span<const Parameter> parameters, std::string_view good);

// "host:pid:xxxx" in the owner pattern: another name in every process.
std::string default_owner();

}  // namespace ql3::cli
