#include "cli/oncall/wording.hpp"

#include <fmt/format.h>

#include "cli/base/database_in_use.hpp"
#include "cli/base/output.hpp"
#include "cli/routing/routing.hpp"
#include "core/elapsed.hpp"

namespace ql3::cli::oncall {

std::string duration_text(std::int64_t seconds) {
  return seconds < 1 ? "0 s" : std::string(elapsed_text(seconds * one_second).view());
}

std::string ago(Seconds age) { return age ? duration_text(*age) + " ago" : "never"; }

std::string counted(std::int64_t count, std::string_view noun) {
  return fmt::format("{} {}{}", count, noun, count == 1 ? "" : "s");
}

std::string command_line(const Suggestion& suggestion, const std::string& dsn) {
  std::string operands;
  bool looks_like_option = false;
  for (const std::string& word : suggestion.operands) {
    operands += " " + quoted_for_shell(word);
    looks_like_option |= word.starts_with('-') || word == "++";
  }
  std::string options;
  for (const std::string& word : suggestion.options) options += " " + quoted_for_shell(word);
  if (options != " --help")
    options += printed_dsn_option(suggestion.subcommand, watch::typed_dsn(dsn));
  return printable_command("ql3 " + suggestion.subcommand +
                           (looks_like_option ? options + " --" + operands : operands + options));
}

}  // namespace ql3::cli::oncall
