#include "cli/presets/damage.hpp"

#include <fmt/format.h>

#include "cli/presets/indexes.hpp"
#include "cli/presets/script.hpp"

namespace ql3::cli::presets {

namespace {

// An installation does not lack the functions that a later revision has added.
Queue with_installed_objects(Queue queue) {
  constexpr int first_revision_with_lock_delay = 13;
  if (queue.installed_revision < first_revision_with_lock_delay)
    std::erase(queue.preset.objects, queue.preset.prefix() + "_lock_delay");
  constexpr int first_revision_with_copies = 14;
  if (queue.installed_revision < first_revision_with_copies) {
    for (const char* name : {"_system_identifier", "_is_copied", "_doubts_clean_exit", "_has_twin",
                             "_holds_up_others", "_has_slot", "_seek_slot", "_request_columns"})
      std::erase(queue.preset.objects, queue.preset.prefix() + name);
  }
  constexpr int first_revision_with_long_retries = 15;
  if (queue.installed_revision < first_revision_with_long_retries) {
    for (const char* name :
         {"_outlives_wrapper", "_postpones_from", "_has_more_attempts", "_incarnation_leftovers",
          "_incarnation_holds", "_incarnation_spare", "_may_be_late", "_claim_turn"})
      std::erase(queue.preset.objects, queue.preset.prefix() + name);
  }
  constexpr int first_revision_with_stop_evidence = 16;
  if (queue.installed_revision < first_revision_with_stop_evidence) {
    for (const char* name :
         {"_stop_evidence", "_prune_fences", "_live_wrappers", "_scan_for_attempt"})
      std::erase(queue.preset.objects, queue.preset.prefix() + name);
  }
  return queue;
}

}  // namespace

Damage assess_damage(Connection& connection, const Queue& queue) {
  if (!queue.has_known_objects()) return {};
  const Result fault = connection.query_script(damage_script(with_installed_objects(queue)),
                                               std::chrono::seconds(30));
  if (!fault.text(0, 0).empty()) return {std::string(fault.text(0, 0))};
  return find_drift(connection, queue);
}

Damage find_drift(Connection& connection, const Queue& queue) {
  // The script assumes the present schema, whereas the installed functions name the former one.
  if (queue.attached_schema != queue.schema) {
    return {fmt::format("the queue has moved from schema \"{}\"", queue.attached_schema)};
  }
  if (queue.preset.declared) {
    if (queue.attached_table == queue.preset.table) return {};
    return {fmt::format("table \"{}\" has been renamed", queue.attached_table)};
  }
  if (!index_statements(connection, queue).empty()) {
    return {
        fmt::format("index {} is missing or invalid, so recovery is slow", queue.preset.index_name),
        true};
  }
  if (!queue.has_aliases) {
    return {fmt::format("the alias {} or {} is missing; recovery continues", queue.preset.view,
                        queue.preset.transition),
            true};
  }
  return {};
}

std::optional<LostGrants> find_lost_grants(Connection& connection, const Queue& queue) {
  constexpr const char* query =
#include "cli/presets/sql/lost_grants.sql.inc"
      ;
  if (queue.installed_revision < first_revision_with_home) return std::nullopt;
  const Result found = connection.query_script(render(queue, query), std::chrono::seconds(30));
  if (found.rows() == 0) return std::nullopt;
  return LostGrants{std::string(found.text(0, 0))};
}

}  // namespace ql3::cli::presets
