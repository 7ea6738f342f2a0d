#include "cli/base/help.hpp"

#include <memory>
#include <set>

#include <fmt/ranges.h>

#include "cli/base/usage_error.hpp"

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

}  // namespace ql3::cli
