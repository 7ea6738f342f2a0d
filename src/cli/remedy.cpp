#include "cli/remedy.hpp"

#include <fmt/format.h>

namespace ql3::cli {

std::string setup_command(std::string_view kind, std::string_view options) {
  return fmt::format("ql3 setup --kind {}{}{}", kind, options.empty() ? "" : " ", options);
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
