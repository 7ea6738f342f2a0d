#include "cli/watch/bridge/shared_evidence.hpp"

#include <string_view>
#include <vector>

#include <fmt/format.h>

#include "cli/presets/quoting.hpp"
#include "cli/queue_db/remote.hpp"
#include "client/survey/rows.hpp"
#include "core/evidence_sql.hpp"

namespace ql3::cli::watch {

namespace {

// Replaces the extension's table, and the parameters $1 to $9. What is inserted is not read again.
std::string adapt_statement(std::string_view statement, std::string_view table,
                            const std::string& replacement,
                            const std::vector<std::string>& parameters) {
  std::string adapted;
  while (!statement.empty()) {
    std::size_t consumed = 1;
    if (statement.starts_with(table)) {
      adapted += replacement;
      consumed = table.size();
    } else if (statement.front() == '$') {
      adapted += parameters.at(static_cast<std::size_t>(statement.at(1) - '1'));
      consumed = 2;
    } else {
      adapted += statement.front();
    }
    statement.remove_prefix(consumed);
  }
  return adapted;
}

std::string kind_literal(const SourceName& source) {
  return presets::sql_literal(source.kind) + "::text";
}

std::string on_sightings(std::string_view statement, const SourceName& source,
                         const std::vector<std::span<const std::string>>& arrays) {
  std::vector<std::string> parameters = {kind_literal(source)};
  for (const std::span<const std::string> array : arrays) {
    parameters.push_back(array_literal(array) + "::text[]");
  }
  return adapt_statement(statement, evidence_sql::sightings_table,
                         source.schema + ".ql3_watch_sightings", parameters);
}

}  // namespace

std::string sightings_query(const SourceName& source, std::span<const std::string> names) {
  return on_sightings(evidence_sql::select_sightings, source, {names});
}

Recurring sightings_call(const SourceName& source, std::span<const std::string> names) {
  Recurring call;
  call.add(adapt_statement(
      evidence_sql::select_sightings, evidence_sql::sightings_table,
      source.schema + ".ql3_watch_sightings",
      {call.argument(source.kind), call.argument(array_parameter(names), "text[]")}));
  return call;
}

std::string record_sightings_script(const SourceName& source, const SightingsByName& sightings,
                                    std::span<const std::string> used_names) {
  const auto [names, places, facts] = SightingColumns(sightings);
  // Watchers write the same rows in different orders; taking turns rules out a deadlock.
  return fmt::format(
      "SET LOCAL lock_timeout = '2s';"
      "SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch sightings', 0)); {}; {}; {}; {}",
      on_sightings(evidence_sql::write_sightings, source, {names, places, facts}),
      on_sightings(evidence_sql::trim_sightings, source, {names}),
      on_sightings(evidence_sql::touch_sightings, source, {used_names}),
      on_sightings(evidence_sql::prune_sightings, source, {names}));
}

Recurring heartbeat_call(const SourceName& source, const std::string& owner,
                         std::span<const Presence::Duty> duties) {
  const std::string table = source.schema + ".ql3_watch_presence";
  std::vector<std::string> kinds, places;
  for (const Presence::Duty& duty : duties) {
    kinds.push_back(duty.kind);
    places.push_back(duty.place);
  }
  Recurring call;
  const std::string kind_array = call.argument(array_parameter(kinds), "text[]");
  const std::string place_array = call.argument(array_parameter(places), "text[]");
  call.add(fmt::format(R"(
      INSERT INTO {} SELECT kind, {}, place FROM unnest({}, {}) AS duty (kind, place)
       WHERE (kind IN (SELECT kind FROM {}.ql3_watch_sources)) IS TRUE
          ON CONFLICT (kind, owner) DO UPDATE SET seen_at = now())",
                       table, call.argument(owner), kind_array, place_array, source.schema));
  call.add(fmt::format(R"(
      DELETE FROM {0} WHERE ctid = ANY (ARRAY(
        SELECT ctid FROM {0} WHERE seen_at < now() - interval '1 day' FOR UPDATE SKIP LOCKED)))",
                       table));
  // Unlike the extension's table, this one has no results: those are in ql3_watch_reports.
  const std::string occupied = adapt_statement(
      evidence_sql::occupied_places, evidence_sql::presence_table,
      fmt::format("(SELECT *, NULL::timestamptz AS checked_at FROM {})", table), {"duty.kind"});
  call.add(fmt::format("SELECT * FROM unnest({}) AS duty (kind), LATERAL ({}) AS occupied",
                       kind_array, occupied));
  return call;
}

}  // namespace ql3::cli::watch
