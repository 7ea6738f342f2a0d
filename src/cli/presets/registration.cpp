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
  // The preset has its index, but the library of release 1.1.0 cannot see it through a function.
  const std::string kind = sql_literal(queue.settings.kind);
  const std::string attach = fmt::format(
      "ql3.ql3_attach_source({}, '@source@',\n"
      "    '@transition@(text,text,timestamptz,text,jsonb)', allow_slow => true);\n",
      kind);
  if (queue.installed_revision == 0) return render(queue, "SELECT " + attach);
  return render(queue, fmt::format("DO $$ BEGIN\n  PERFORM {0}"
                                   "EXCEPTION WHEN duplicate_object THEN  -- the view has moved\n"
                                   "  PERFORM ql3.ql3_detach_source({1});\n  PERFORM {0}END $$;\n",
                                   attach, kind));
}

std::string unregister_statement(const Queue& queue) {
  return fmt::format(
      "DO $$ BEGIN\n  PERFORM ql3.ql3_detach_source({});\n"
      "EXCEPTION WHEN undefined_object THEN NULL;\nEND $$;\n",
      sql_literal(queue.settings.kind));
}

}  // namespace ql3::cli::presets
