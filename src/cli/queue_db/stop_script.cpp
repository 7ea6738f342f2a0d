#include "cli/queue_db/stop_script.hpp"

#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* stop_worker_script =
#include "cli/queue_db/sql/stop_worker.sql.inc"
    ;
constexpr const char* start_postponed_script =
#include "cli/queue_db/sql/start_postponed.sql.inc"
    ;

// Other roles may be able to create a function of that name.
constexpr const char* source_function_query = R"(
    SELECT format('SELECT %I.%I($1)', nspname, proname)
      FROM pg_proc AS f JOIN pg_namespace AS n ON n.oid = pronamespace
     WHERE nspname = (@transition@)[1]::name AND proname = ((@transition@)[2] || '@suffix@')::name
       AND oidvectortypes(proargtypes) = 'jsonb' AND prorettype = 'jsonb'::regtype
       AND pg_get_userbyid(proowner) = current_user)";

std::string source_function_script(const char* script, const char* suffix, const SourceName& source,
                                   const std::string& call, const std::string& reason) {
  const std::string statement = fill_script(
      source_function_query, {{"transition", name_parts(source.transition)}, {"suffix", suffix}});
  return fill_script(script, {{"home", source.schema},
                              {"kind", presets::sql_literal(source.kind) + "::text"},
                              {"statement", statement},
                              {"call", presets::sql_literal(call)},
                              {"reason", presets::sql_literal(reason) + "::text"}});
}

}  // namespace

std::string stop_script(const SourceName& source, const std::string& call,
                        const std::string& reason) {
  return source_function_script(stop_worker_script, "_stop", source, call, reason);
}

std::string start_script(const SourceName& source, const std::string& call,
                         const std::string& reason) {
  return source_function_script(start_postponed_script, "_start", source, call, reason);
}

std::string stop_overdue_script(const SourceName& source) {
  // See queues/common/upkeep.sql for the setting.
  return "SET LOCAL ql3_preset.repeats_pruning = 'on';" +
         stop_script(source, R"({"action": "overdue", "audits_restarts": true})",
                     "the job has overrun --max-runtime");
}

}  // namespace ql3::cli::watch
