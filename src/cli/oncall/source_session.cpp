#include "cli/oncall/source_session.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "cli/base/command.hpp"
#include "cli/queue_db/privileges.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/oncall/queue_facts.hpp"
#include "cli/presets/queue.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::oncall {

namespace {

constexpr const char* source_session_settings =
    "SET TRANSACTION ISOLATION LEVEL READ COMMITTED; SET LOCAL lock_timeout = '2s';"
    "SET LOCAL row_security = off; SET LOCAL TimeZone = 'UTC'; SET LOCAL DateStyle = 'ISO, YMD';";

watch::SourceName watched_source(Connection& queue, const std::string& kind) {
  std::vector<std::string> obstacles;
  const std::vector<watch::SourceName> sources = watch::registered_sources(queue, &obstacles);
  const auto source = std::ranges::find(sources, kind, &watch::SourceName::kind);
  if (source != sources.end()) {
    watch::require_safe_login(queue, *source);
    return without_aliases(*source, presets::detect_queues(queue));
  }
  if (!obstacles.empty()) throw StoreError("42501", {"cannot use " + obstacles.front(), "", ""});
  throw StoreError("42704", {fmt::format("kind \"{}\" is not attached", kind), "", ""});
}

}  // namespace

SourceSession::SourceSession(const std::string& kind)
    : queue_(connection_to({queue_facts()->options().dsn})),
      source_(watched_source(queue_, kind)) {}

std::string SourceSession::call(const std::string& script) {
  const std::string statements =
      source_session_settings + watch::set_local_role(source_.owner) + script;
  return std::string(watch::query_pinned(queue_, statements).text(0, 0));
}

}  // namespace ql3::cli::oncall
