#include "cli/watch/bridge/outbox.hpp"

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::watch {

Parameter apply_verdicts(const QueueCall& queue, const Source& source,
                         const std::string& verdicts) {
  try {
    return queue(
        fmt::format("SELECT jsonb_object_agg(job_id, ARRAY[result, error])"
                    " FROM {}.ql3_watch_apply('{}'::text, {}::jsonb, {}::text)",
                    source.schema, source.kind, presets::sql_literal(verdicts),
                    presets::sql_literal(source.transition)));
  } catch (const StoreError& error) {
    log::warn("{}: verdicts were not confirmed, so their jobs will be checked again: {}",
              source.kind, failure_reason(error));
    return std::nullopt;
  }
}

Parameter take_verdicts(Connection& control, const Source& source, const Parameter& ids,
                        const std::string& watcher) {
  const Parameter parameters[] = {source.kind, ids, watcher};
  return control
      .query("SELECT ql3_watch.take_signed_verdicts($1, $2, $3)", parameters, control_call_limit)
      .optional_text(0, 0);
}

std::map<std::string, Concluded> finish_verdicts(Connection& control, const Source& source,
                                                 const Parameter& verdicts,
                                                 const Parameter& reply) {
  const Parameter parameters[] = {source.kind, verdicts, reply};
  const Result rows =
      control.query("SELECT * FROM ql3_watch.finish($1, $2, $3)", parameters, control_call_limit);
  std::map<std::string, Concluded> outcomes;
  for (int row = 0; row < rows.rows(); ++row) {
    Concluded outcome = Concluded::stale;
    if (rows.text(row, 1) == "applied") outcome = Concluded::concluded;
    if (rows.text(row, 1) == "failed") {
      outcome = Concluded::failed;
      log::error("{} {}: the transition failed: {}", source.kind, rows.text(row, 0),
                 rows.text(row, 2));
    }
    outcomes.emplace(rows.text(row, 0), outcome);
  }
  return outcomes;
}

std::map<std::string, Concluded> send_verdicts(Connection& control, const QueueCall& queue,
                                               const Source& source, const Parameter& verdicts) {
  if (!verdicts) return {};
  return finish_verdicts(control, source, verdicts, apply_verdicts(queue, source, *verdicts));
}

}  // namespace ql3::cli::watch
