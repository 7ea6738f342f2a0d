#include "cli/queue_db/watchers.hpp"

#include <chrono>
#include <thread>

#include <fmt/format.h>

#include "cli/queue_db/script.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

std::string latest_report(Connection& queue, const SourceName& source) {
  if (source.is_damaged) return {};
  // A watcher reports every 5 s.
  const std::string query = fmt::format(
      "SELECT max(seen_at) FROM {}.ql3_watch_reports WHERE NOT stopped AND kind = '{}'"
      " AND abs(date_part('epoch', now() - seen_at)) < 13",
      source.schema, source.kind);
  return std::string(query_pinned(queue, set_local_role(source.owner) + query).text(0, 0));
}

std::string watchers_read_fault(Connection& queue, const SourceName& source) {
  if (source.is_damaged) return {};
  const ScriptValues values = {{"reports", source.schema + ".ql3_watch_reports"},
                               {"kind", fmt::format("'{}'", source.kind)}};
  const Result fault =
      query_pinned(queue, set_local_role(source.owner) + fill_script(read_fault_query, values));
  return fault.rows() == 0 ? "" : std::string(fault.text(0, 0));
}

void require_no_watcher(Connection& queue, const std::string& kind) {
  for (const SourceName& source : registered_sources(queue)) {
    if (source.kind != kind) continue;
    const std::string first = latest_report(queue, source);
    for (std::string latest = first; !latest.empty(); latest = latest_report(queue, source)) {
      if (latest != first) {
        throw StoreError("55000", {fmt::format("a watcher is running for kind {}", kind),
                                   "It would take the queue over again.",
                                   "Stop ql3 watch, and then repeat this command."});
      }
      std::this_thread::sleep_for(std::chrono::milliseconds(250));
    }
  }
}

}  // namespace ql3::cli::watch
