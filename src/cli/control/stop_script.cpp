#include "cli/control/stop_script.hpp"

#include "cli/control/script.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* stop_worker_script =
#include "cli/control/sql/stop_worker.sql.inc"
    ;

}  // namespace

std::string stop_script(const SourceName& source, const std::string& call,
                        const std::string& reason) {
  // Shared tables of revision 1 have no audit log.
  if (!source.is_shared()) return R"(SELECT '{"result": "unsupported"}')";
  return fill_script(stop_worker_script, {{"home", source.schema},
                                          {"kind", presets::sql_literal(source.kind) + "::text"},
                                          {"transition", name_parts(source.transition)},
                                          {"call", presets::sql_literal(call)},
                                          {"reason", presets::sql_literal(reason) + "::text"}});
}

std::string stop_overdue_script(const SourceName& source) {
  // See queues/common/upkeep.sql for the setting.
  return "SET LOCAL ql3_preset.repeats_pruning = 'on';" +
         stop_script(source, R"({"action": "overdue", "audits_restarts": true})",
                     "the job has overrun --max-runtime");
}

}  // namespace ql3::cli::watch
