#include "cli/presets/attach_advice.hpp"

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/presets/death_policy.hpp"
#include "cli/presets/table/trial.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::presets {

void warn_of_activated_limit(const DatabaseOptions& database, Queue queue, RunAs run_as) {
  const Milliseconds limit = queue.settings.max_runtime;
  if (queue.installed_revision != first_revision_with_recovery || limit.count() == 0) return;
  queue.settings.own_schema = queue.installed_home != queue.schema;
  try {
    const char* const by_wrappers = "SELECT count(*) FROM @home@.@prefix@_recovery";
    if (evaluate_as_owner(connection_to(database), queue, run_as, by_wrappers) == "0") return;
  } catch (const StoreError& error) {
    // The repair of a damaged queue may give it to the wrappers.
    if (error.sqlstate().empty()) throw;
  }
  log::warn(
      "{}: --max-runtime ({}) had no effect without a watcher. After this upgrade, the wrappers "
      "stop "
      "the worker of a job that runs for longer; --max-runtime off removes the limit",
      queue.settings.kind, to_text(limit));
}

void print_advice(const Queue& queue, const std::string& table_summary, bool is_setup,
                  bool install_only, KnownQueues& known) {
  const auto once = [&](const std::string& text) { return known.is_new_advice(text) ? text : ""; };
  // The notes name the queue's schema, which makes no other advice of them.
  const std::string notes =
      known.is_new_advice(queue.preset.notes) ? application_notes(queue, !is_setup) : "";
  const std::string advice = once(table_summary) + once(describe_death_policy(queue) + "\n") +
                             once(is_setup ? "" : worker_command({&queue, 1})) + notes;
  if (!advice.empty()) fmt::print("\n{}", advice);
  if (install_only) return;
  fmt::print("\nOther commands refer to this queue as the kind \"{}\".\n{}", queue.settings.kind,
             once("Restart the workers, and then run: ql3 supervise\n"));
}

}  // namespace ql3::cli::presets
