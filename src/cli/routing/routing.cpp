#include "cli/routing/routing.hpp"

#include <optional>
#include <utility>

namespace ql3::cli::watch {

namespace {

std::optional<std::string>& replaced_dsn() {
  static std::optional<std::string> dsn;
  return dsn;
}

bool& silent_watcher() {
  static bool is_silent = false;
  return is_silent;
}

}  // namespace

void note_routing(std::string typed_dsn) { replaced_dsn() = std::move(typed_dsn); }

bool is_routed() { return replaced_dsn().has_value(); }

void note_silent_watcher() { silent_watcher() = true; }

bool is_watcher_silent() { return silent_watcher(); }

std::string typed_dsn(const std::string& dsn) { return replaced_dsn().value_or(dsn); }

}  // namespace ql3::cli::watch
