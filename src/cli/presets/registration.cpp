#include "cli/presets/registration.hpp"

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "cli/presets/script.hpp"

namespace ql3::cli::presets {

bool has_extension(Connection& connection) {
  return connection
      .query("SELECT EXISTS (SELECT FROM pg_catalog.pg_extension WHERE extname = 'ql3')", {},
             std::chrono::seconds(30))
      .boolean(0, 0);
}

std::string register_statement(const Queue& queue) {
  return render(queue, fmt::format("SELECT ql3.ql3_attach_source({}, '@schema@.{}', "
                                   "'@schema@.{}(text,text,timestamptz,text,jsonb)');\n",
                                   sql_literal(queue.settings.kind), queue.preset.view,
                                   queue.preset.transition));
}

std::string unregister_statement(const Queue& queue) {
  return fmt::format(
      "DO $$ BEGIN\n  PERFORM ql3.ql3_detach_source({});\n"
      "EXCEPTION WHEN undefined_object THEN NULL;\nEND $$;\n",
      sql_literal(queue.settings.kind));
}

}  // namespace ql3::cli::presets
