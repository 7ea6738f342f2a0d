#include "cli/base/remedy.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/base/database_in_use.hpp"

namespace ql3::cli {

std::string setup_command(std::string_view kind, std::string_view options) {
  return printed_command("setup",
                         fmt::format("--kind {}{}{}", kind, options.empty() ? "" : " ", options));
}

std::string stored_setup_command(std::string_view kind) {
  return fmt::format("ql3 setup --kind {}", kind);
}

std::string with_database_in_use(std::string text) {
  const std::string start = stored_setup_command("");
  const std::size_t at = text.find(start);
  if (at == std::string::npos || text.find(" --dsn ", at) != std::string::npos) return text;
  const std::size_t end =
      text.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", at + start.size());
  return text.insert(std::min(end, text.size()), printed_dsn_option("setup"));
}

std::string printed_command(std::string_view subcommand, std::string_view arguments) {
  return fmt::format("ql3 {}{}{}{}", subcommand, arguments.empty() ? "" : " ", arguments,
                     printed_dsn_option(subcommand));
}

std::string restart_advice(Party party, std::string_view kind) {
  switch (party) {
    case Party::none: return "to let the wrappers recover it, run " + setup_command(kind);
    case Party::wrappers: return "run " + setup_command(kind);
    // Its own command line has the kinds and the probes.
    case Party::watcher: return "restart ql3 watch with --yes";
    case Party::extension: break;
  }
  return "start ql3 supervise, and keep it running";
}

std::string handover_advice(std::string_view kind) {
  return "let the wrappers recover the queue: " + setup_command(kind, "--no-watcher");
}

}  // namespace ql3::cli
