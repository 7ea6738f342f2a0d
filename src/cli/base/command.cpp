#include "cli/base/command.hpp"

#include <algorithm>
#include <cstdio>
#include <iostream>
#include <stdexcept>
#include <tuple>
#include <vector>

#include <nlohmann/json.hpp>
#include <unistd.h>

#include "cli/base/database_in_use.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/fate_notice.hpp"
#include "cli/base/hint.hpp"
#include "cli/base/log.hpp"
#include "cli/base/output.hpp"
#include "client/base/text.hpp"
#include "client/claim_token.hpp"

namespace ql3::cli {

namespace {

// In the order of Group.
constexpr const char* headings[] = {"Subcommands", "Jobs", "Administration", "Dispatches",
                                    "Maintenance"};

// What a new user runs, in that order. The other commands follow by name.
constexpr std::string_view leading_commands[] = {"setup", "run", "doctor"};

// Each file's constant enters itself, in no particular order.
std::vector<const Command*>& commands() {
  static std::vector<const Command*> all;
  return all;
}

}  // namespace

Command::Command(Group group, const char* name, const char* about, DatabaseUse database,
                 Run (*declare)(CLI::App&))
    : group_(group), name_(name), about_(about), database_(database), declare_(declare) {
  commands().push_back(this);
}

void Command::add_all(CLI::App& program, Run& run, DatabaseUse& database) {
  const auto place = [](const Command* one) {
    return std::tuple(one->group_,
                      std::ranges::find(leading_commands, std::string_view(one->name_)),
                      std::string_view(one->name_));
  };
  std::vector<const Command*>& all = commands();
  std::sort(all.begin(), all.end(),
            [&](const Command* a, const Command* b) { return place(a) < place(b); });
  for (const Command* const one : all) {
    const bool is_marked = one->group_ == Group::dispatches || needs_extension(one->name_);
    CLI::App& app = *program.add_subcommand(
        one->name_, fmt::format("{}{}", one->about_, is_marked ? " (needs the extension)" : ""));
    app.group(headings[static_cast<int>(one->group_)])->fallthrough();
    app.callback([&run, &database, one, declared = one->declare_(app)] {
      run = declared;
      database = one->database_;
    });
  }
}

bool is_in_group(const CLI::App& command, Group group) {
  return command.get_group() == headings[static_cast<int>(group)];
}

void add_database_options(CLI::App& app, DatabaseOptions& into) {
  app.add_option("--dsn", into.dsn, dsn_help)->envname("QL3_DSN")->check(blank_fault);
  app.add_flag("--json", into.json, "print the result as JSON");
}

Parameter typed_option(const CLI::App& command, const char* name) {
  const CLI::Option* const option = command.get_option_no_throw(name);
  if (option == nullptr || option->count() == 0) return std::nullopt;
  return option->results().back();
}

ConnectionOptions connection_to(const DatabaseOptions& options, const char* name) {
  ConnectionOptions connection;
  connection.dsn = options.dsn;
  connection.application_name = name;
  connection.on_notice = [](std::string_view state, std::string_view message) {
    if (state != fate_notice_state) log::warn("server: {} (SQLSTATE {})", message, state);
  };
  return connection;
}

std::string blank_fault(const std::string& text) {
  return text.find_first_not_of(" \t\r\n") == std::string::npos
             ? "the value is empty: provide one or omit the option"
             : "";
}

void add_reason(CLI::App& app, std::string& into) {
  app.add_option("--reason", into, "reason to record in the audit log")->required();
}

void add_dry_run(CLI::App& app, bool& into) {
  app.add_flag("--dry-run", into, "show the action without performing it");
}

bool only_said(bool dry_run, std::string_view what) {
  if (dry_run) log::info("would {}", what);
  return dry_run;
}

void add_consent_options(CLI::App& app, Consent& into) {
  CLI::Option* const dry =
      app.add_flag("--dry-run", into.dry_run, "show the action without performing it");
  app.add_flag("--yes", into.yes, "do not ask for confirmation")->excludes(dry);
}

bool agreed(const Consent& consent, std::string_view what) {
  if (consent.yes) {
    log_place_if_unnamed();
    return true;
  }
  if (only_said(consent.dry_run, what)) return false;
  if (isatty(STDIN_FILENO) == 0) {
    throw std::invalid_argument(
        fmt::format("cannot ask for confirmation without a terminal; pass --yes to {}", what));
  }
  std::cerr << "will " << printable(what) << "\nin " << printable(place_in_use())
            << "; continue? [y/N] ";
  set_place_unnamed(false);
  const int said = std::getchar();
  for (int rest = said; rest != '\n' && rest != EOF;) rest = std::getchar();
  return said == 'y' || said == 'Y';
}

void answer(const DatabaseOptions& options, std::string_view word) {
  fmt::print("{}\n", options.json ? json_text(nlohmann::json({{"result", word}})) : word);
}

int act(const DatabaseOptions& options, const char* statement,
        std::span<const Parameter> parameters, std::string_view good) {
  Connection connection(connection_to(options));
  const Result result = connection.query(statement, parameters, act_limit);
  return report_act(options, result.rows() == 1 ? result.text(0, 0) : std::string_view(), good);
}

int report_act(const DatabaseOptions& options, std::string_view word, std::string_view good) {
  answer(options, word);
  if (word == "stale") {
    log::warn("stale: it changed meanwhile or does not exist; check it with ql3 explain");
  }
  return word == good ? done : not_converged;
}

std::string default_owner() {
  char host[256] = {};
  gethostname(host, sizeof host - 1);
  // In containers the name and the number are often the same in every replica.
  return fmt::format("{}:{}:{}", owner_name(host), getpid(), random_hex(4));
}

}  // namespace ql3::cli
