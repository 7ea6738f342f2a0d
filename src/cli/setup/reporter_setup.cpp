#include "cli/setup/reporter_setup.hpp"

#include <algorithm>
#include <set>
#include <string>

#include <fmt/ranges.h>
#include <unistd.h>

#include "cli/base/log.hpp"
#include "cli/queue_db/remote.hpp"
#include "cli/setup/known_sources.hpp"
#include "cli/setup/selection.hpp"
#include "cli/setup/upgrade.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

namespace {

struct ReportedKinds {
  std::set<std::string> known;
  std::set<std::string> changed;  // those of them whose settings the options change
  std::set<std::string> not_set_up;
};

bool is_reported_kind(const SetupRequest& request, const std::string& kind) {
  return request.kinds.empty() || std::ranges::count(request.kinds, kind) > 0;
}

std::vector<SourceName> reported_sources(Connection& connection, const SetupRequest& request) {
  std::vector<SourceName> sources = known_sources(connection, kinds_of_extension(connection));
  std::erase_if(sources,
                [&](const SourceName& each) { return !is_reported_kind(request, each.kind); });
  return sources;
}

ReportedKinds find_reported_kinds(Connection& connection, const SetupRequest& request) {
  ReportedKinds kinds;
  const std::vector<SourceName> sources = reported_sources(connection, request);
  for (const SourceName& source : sources) kinds.known.insert(source.kind);
  const std::vector<presets::Queue> detected = presets::detect_queues(connection);
  std::vector<presets::Queue> queues = detected;
  std::erase_if(queues, [](const presets::Queue& each) { return !each.has_columns; });
  drop_unnamed_libraries(queues, detected, sources, request);
  for (const presets::Queue& queue : queues) {
    const std::string& kind = queue.settings.kind;
    if (!is_reported_kind(request, kind)) continue;
    if (!kinds.known.contains(kind)) {
      kinds.not_set_up.insert(kind);
    } else if (presets::changes_settings(request.queue, queue)) {
      kinds.changed.insert(kind);
    }
  }
  return kinds;
}

// Whether the start has the questions and the errors of ql3 setup.
bool needs_whole_setup(const SetupRequest& request, const ReportedKinds& kinds) {
  const bool describes_source =
      !request.view.empty() || request.queue.table != presets::TableRequest();
  const bool lacks_queue =
      kinds.known.size() + kinds.not_set_up.size() < std::max<std::size_t>(request.kinds.size(), 1);
  const bool is_first_use =
      kinds.known.empty() && !request.consent.yes && isatty(STDIN_FILENO) != 0;
  return request.consent.dry_run || describes_source || lacks_queue || is_first_use;
}

// Returns false after a refusal.
bool set_up_kinds(SetupRequest request, const std::set<std::string>& kinds) {
  request.kinds.assign(kinds.begin(), kinds.end());
  return kinds.empty() || !set_up_sources(request, true).empty();
}

// Another team's table must not keep the reporter from the other queues.
void try_to_set_up(const SetupRequest& request, const ReportedKinds& kinds) {
  const auto attempt = [&](const std::set<std::string>& some) {
    try {
      set_up_kinds(request, some);
    } catch (const StoreError& error) {
      // With nothing to report yet, --wait or a restart should try again.
      if (kinds.known.empty() && error.retryable()) throw;
      log::error("the setup of {} has failed: {}", fmt::join(some, ", "), failure_reason(error));
    }
  };
  attempt(kinds.known);
  for (const std::string& kind : kinds.not_set_up) attempt({kind});
}

}  // namespace

std::optional<std::vector<SourceName>> set_up_reporter(SetupRequest request) {
  request.is_standalone = true;
  reject_published_tables(request);
  upgrade_shared_objects(request);
  Connection connection(connection_to(request.database));
  const ReportedKinds kinds = find_reported_kinds(connection, request);
  connection.drop();  // a question or a new index can outlast an idle session
  if (needs_whole_setup(request, kinds)) {
    if (set_up_sources(request, true).empty()) return std::nullopt;
  } else {
    if (!set_up_kinds(request, kinds.changed)) return std::nullopt;
    if (request.consent.yes) try_to_set_up(request, kinds);
  }
  return reported_sources(connection, request);
}

}  // namespace ql3::cli::watch
