#include "cli/setup/detach.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/base/exit_code.hpp"
#include "cli/base/hint.hpp"
#include "cli/presets/queue.hpp"
#include "cli/presets/registration.hpp"
#include "cli/queue_db/lost_options.hpp"
#include "cli/queue_db/registration.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/setup/no_queue.hpp"
#include "client/input/names.hpp"

namespace ql3::cli::watch {

namespace {

int detach_and_unregister(const DatabaseOptions& database, const std::string& kind,
                          const Run& run) {
  Connection queue(connection_to(database));
  const bool had_abandoned_objects = remove_abandoned_objects(queue);
  const std::vector<SourceName> sources = registered_sources(queue);
  for (const SourceName& source : sources) {
    if (source.is_preset || source.kind != kind) continue;
    unregister_source(queue, source);
    answer(database, "detached");
    return done;
  }
  const auto unregister_removed_presets = [&](bool has_run) {
    bool any = false;
    for (const SourceName& source : sources) {
      // A mistyped kind must not remove the registration of a damaged queue.
      if (!source.is_preset || !(has_run || input::same_name(source.kind, kind))) continue;
      const auto queues = presets::detect_queues(queue);
      const bool installed = std::any_of(queues.begin(), queues.end(), [&](const auto& each) {
        return each.installed_revision != 0 && each.settings.kind == source.kind;
      });
      if (installed) continue;
      forget_table_kind(queue, source.kind);
      unregister_source(queue, source);
      any = true;
    }
    return any;
  };
  int code = done;
  try {
    code = run();
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::not_ready && error.code() != StoreCode::unknown_kind) throw;
    // An earlier detach may have been interrupted after it removed the preset.
    if (unregister_removed_presets(false) || forget_table_kind(queue, kind) ||
        had_abandoned_objects) {
      answer(database, "detached");
      return done;
    }
    const std::string kinds = kinds_hint(queue);
    if (kinds.empty() || (error.code() == StoreCode::not_ready && !lacks_extension(error))) throw;
    throw StoreError("42704",
                     {fmt::format("kind \"{}\" is not set up", kind), error.server().hint, kinds});
  }
  unregister_removed_presets(true);
  if (code == done) forget_table_kind(queue, kind);
  return code;
}

}  // namespace

Run with_unregistration(const CLI::App& command, Run detach) {
  const std::string kind = typed_option(command, "KIND").value_or("");
  if (typed_option(command, "--dry-run")) return detach;
  const Consent consent{.yes = typed_option(command, "--yes").has_value()};
  const DatabaseOptions database{typed_option(command, "--dsn").value_or(""),
                                 typed_option(command, "--json").has_value()};
  return [database, kind, consent, run = std::move(detach)]() -> int {
    const std::string action = fmt::format(
        "stop recovering the jobs of kind {}, and drop any objects that ql3 installed for it, "
        "with their history; no job is changed",
        kind);
    if (!agreed(consent, action)) return not_converged;
    return input::same_name(kind, "dispatch") ? run() : detach_and_unregister(database, kind, run);
  };
}

}  // namespace ql3::cli::watch
