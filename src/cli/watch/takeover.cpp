#include "cli/watch/takeover.hpp"

#include <algorithm>
#include <stdexcept>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/base/remedy.hpp"
#include "cli/presets/queue.hpp"
#include "cli/queue_db/wrappers.hpp"
#include "cli/setup/selection.hpp"

namespace ql3::cli::watch {

namespace {

std::string takeover_refusal(const std::string& kind) {
  return fmt::format(
      "the wrappers recover kind {}: pass --report-only for metrics and alerts, or --take-over to "
      "end their recovery, also while no watcher runs",
      kind);
}

// With --table, the extension gets only that queue. A watcher without the extension also serves the
// other registered ones.
void keep_affected(std::vector<SourceName>& sources, Connection& queue, const SetupRequest& request,
                   bool bridged) {
  std::erase_if(sources, [&](const SourceName& each) { return !request.has_kind(each.kind); });
  if (sources.empty() || bridged || !selects_one_table(request)) return;
  const std::string kind = selected_table(presets::detect_queues(queue), request).settings.kind;
  std::erase_if(sources, [&](const SourceName& each) { return each.kind != kind; });
}

}  // namespace

void refuse_takeover(const SetupRequest& request, bool bridged) {
  check_selection(request);
  Connection queue(connection_to(request.database));
  std::vector<SourceName> sources = sources_of_wrappers(queue);
  keep_affected(sources, queue, request, bridged);
  if (sources.empty()) return;
  const std::string refusal = takeover_refusal(sources.front().kind);
  if (!request.consent.dry_run) throw std::invalid_argument(refusal);
  log::warn("{}", refusal);
}

void take_over(const SetupRequest& request, const std::vector<std::string>& kinds,
               bool is_allowed) {
  Connection queue(connection_to(request.database));
  for (const SourceName& source : sources_of_wrappers(queue)) {
    if (std::ranges::count(kinds, source.kind) == 0) continue;
    if (!is_allowed) throw std::invalid_argument(takeover_refusal(source.kind));
    take_from_wrappers(queue, source);
    log::warn(
        "{}: from now on only a watcher recovers this queue; \"{}\" returns it to the wrappers",
        source.kind, setup_command(source.kind, "--no-watcher"));
  }
}

}  // namespace ql3::cli::watch
