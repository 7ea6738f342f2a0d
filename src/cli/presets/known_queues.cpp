#include "cli/presets/known_queues.hpp"

#include <algorithm>
#include <utility>

namespace ql3::cli::presets {

namespace {

// Of the transition, or of its alias.
constexpr const char* present_comment_query = R"(
SELECT pg_catalog.obj_description(f.oid, 'pg_proc')
  FROM pg_catalog.pg_proc AS f JOIN pg_catalog.pg_namespace AS n ON n.oid = f.pronamespace
 WHERE f.proname = $1::name AND n.nspname = $2::name
    OR f.proname = $3::name AND n.nspname = $4::name
 ORDER BY f.proname = $1::name DESC LIMIT 1)";

}  // namespace

const Queue& KnownQueues::latest(const Queue& queue) const {
  const auto found = std::ranges::find_if(queues_, [&](const Queue& each) {
    return !each.table_oid.empty() && each.table_oid == queue.table_oid &&
           (each.preset.name == queue.preset.name || each.settings.table);
  });
  return found == queues_.end() ? queue : *found;
}

void KnownQueues::refresh_if_changed(Connection& connection, const Queue& queue) {
  const Queue& known = latest(queue);
  const Preset& preset = known.preset;
  const Parameter parameters[] = {
      preset.declared ? "ql3_" + known.settings.kind + "_requeue" : preset.requeue_name(),
      known.installed_revision == 0 ? known.home() : known.installed_home, preset.transition,
      known.schema};
  const Result present =
      connection.query(present_comment_query, parameters, std::chrono::seconds(30));
  if ((present.rows() == 0 ? "" : present.text(0, 0)) != known.comment) detect(connection);
}

void KnownQueues::note_installed(Queue queue) {
  std::erase_if(queues_, [&](const Queue& each) {
    return each.table_oid == queue.table_oid ||
           (each.installed_revision != 0 && each.settings.kind == queue.settings.kind);
  });
  queue.installed_revision = queue.preset.revision;
  queue.installed_home = queue.home();
  queue.attached_schema = queue.schema;
  queue.installer = queue.owner;
  queues_.push_back(std::move(queue));
  offer_free_kinds(queues_);
}

}  // namespace ql3::cli::presets
