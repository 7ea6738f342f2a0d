#include "cli/base/help.hpp"

#include <algorithm>
#include <memory>
#include <set>
#include <string_view>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/input/names.hpp"
#include "client/input/typed_text.hpp"
#include "client/input/url_parameters.hpp"

namespace ql3::cli {

namespace {

// CLI11 appends each validator to the type, as in "INT:INT in [1 - 128]" and "TIME:1s..5min".
std::string readable_type(const std::string& type) {
  if (const std::size_t brace = type.find('{'); brace != std::string::npos) {
    return type.substr(brace);
  }
  const std::string name = type.substr(0, type.find(':'));
  if (const std::size_t open = type.find(" in ["); open != std::string::npos) {
    const std::string range = type.substr(open + 5, type.find(']', open) - open - 5);
    return fmt::format("N ({})", CLI::detail::find_and_replace(range, " - ", ".."));
  }
  if (name == "INT" || name == "UINT") return "N";
  if (name == type || !type.contains("..")) return type;
  return fmt::format("{} ({})", name, type.substr(name.size() + 1));
}

std::string related_options(const char* label, const std::set<CLI::Option*>& options) {
  std::set<std::string> names;  // in a stable order
  for (const CLI::Option* const option : options) names.insert(option->get_name());
  return names.empty() ? "" : fmt::format(" {}: {}", label, fmt::join(names, " "));
}

class ReadableHelp final : public CLI::Formatter {
 public:
  std::string make_option_opts(const CLI::Option* option) const override {
    std::string text;
    if (!option->get_option_text().empty()) {
      text = " " + option->get_option_text();
    } else if (option->get_type_size() != 0) {
      if (!option->get_type_name().empty()) text += " " + readable_type(option->get_type_name());
      if (option->get_expected_max() > 1) text += " ...";
      if (!option->get_default_str().empty()) {
        text += fmt::format(" (default {})", option->get_default_str());
      }
      if (option->get_required()) text += " REQUIRED";
    }
    if (!option->get_envname().empty()) text += fmt::format(" (Env:{})", option->get_envname());
    return text + related_options("Needs", option->get_needs()) +
           related_options("Excludes", option->get_excludes());
  }
};

bool resembles_command_or_option(std::string_view word) {
  return word.size() <= 24 &&
         input::lower_case(word).find_first_not_of("abcdefghijklmnopqrstuvwxyz-_") == word.npos;
}

std::string spelling_suggestion(std::string_view word, std::span<const std::string> known) {
  const auto similar = input::suggest_name(word, known);
  return similar ? fmt::format(" Did you mean {}?", *similar) : "";
}

// Names an option, but never a value: a stray word may be a password.
std::string describe_extra_argument(const CLI::App& command, const std::string& word) {
  const std::string name = word.substr(0, word.starts_with("--") ? word.find('=') : 2);
  if (!name.starts_with('-') || name == "--" || !resembles_command_or_option(name)) {
    return "Unexpected argument (not shown, as it may be confidential). Pass a connection string "
           "with --dsn, and quote values that contain spaces.";
  }
  std::vector<std::string> names;
  for (const CLI::Option* option : command.get_options()) {
    if (option->nonpositional()) names.push_back(option->get_name());
  }
  if (std::find(names.begin(), names.end(), name) != names.end()) {
    return fmt::format("{0} must follow the command: ql3 {1} {0} ...", name, command.get_name());
  }
  return fmt::format("Unknown option {}.{}", name, spelling_suggestion(name, names));
}

}  // namespace

void use_readable_help(CLI::App& program) { program.formatter(std::make_shared<ReadableHelp>()); }

void print_help_for(const CLI::App& program, const std::vector<std::string>& words) {
  const CLI::App* command = &program;
  std::string path;
  for (const std::string& word : words) {
    if (word == "help" || word == "--help" || word == "-h") break;
    const auto named =
        command->get_subcommands([&](const CLI::App* each) { return each->get_name() == word; });
    if (named.empty()) throw CLI::ValidationError(describe_unknown_command(*command, word));
    path += (path.empty() ? "" : " ") + command->get_name();
    command = named.front();
  }
  fmt::print("{}", command->help(path));
}

std::string describe_unknown_command(const CLI::App& program, const std::string& word) {
  if (!resembles_command_or_option(word)) return "The first argument must be a command.";
  std::vector<std::string> names;
  for (const CLI::App* command : program.get_subcommands({})) names.push_back(command->get_name());
  return fmt::format("There is no command \"{}\".{}", word, spelling_suggestion(word, names));
}

void reject_split_dsn(std::span<const std::string> arguments) {
  bool follows_dsn = false;
  for (std::size_t at = 0; at < arguments.size() && arguments[at] != "--"; ++at) {
    const std::string& word = arguments[at];
    const std::string name = word.substr(0, word.find('='));
    if (name == "--dsn") {
      follows_dsn = true;
      if (word == name) ++at;
    } else if (word == name || !input::is_libpq_keyword(name)) {
      follows_dsn = false;
    } else if (follows_dsn && name.ends_with("password")) {
      throw CLI::ValidationError("--dsn", "quote the connection string, as in --dsn \"$DSN\"");
    }
  }
}

std::string describe_usage_error(const CLI::App& program, const CLI::ParseError& error) {
  const std::vector<std::string> extra = program.remaining(true);
  const std::vector<CLI::App*> commands = program.get_subcommands();
  if (commands.empty() && !extra.empty() && !extra.front().starts_with('-')) {
    return describe_unknown_command(program, extra.front());
  }
  if (dynamic_cast<const CLI::ExtrasError*>(&error) == nullptr) return error.what();
  return describe_extra_argument(commands.empty() ? program : *commands.front(),
                                 extra.empty() ? "" : extra.front());
}

}  // namespace ql3::cli
