// The objects that "ql3 watch" adds to the queue's database.
#include "cli/queue_db/registration.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/ranges.h>

#include "cli/base/command.hpp"
#include "cli/queue_db/privileges.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/queue_db/wrappers.hpp"
#include "cli/presets/queue.hpp"
#include "cli/presets/quoting.hpp"
#include "client/store_error.hpp"
#include "core/names.hpp"

namespace ql3::cli::watch {

namespace {

constexpr const char* registration_start = R"(BEGIN ISOLATION LEVEL READ COMMITTED;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch', 0));
)";

constexpr const char* shared_move_script =
#include "cli/queue_db/sql/shared_move.sql.inc"
    ;
constexpr const char* shared_objects_script =
#include "cli/queue_db/sql/shared_objects.sql.inc"
    ;
constexpr const char* shared_tables_script =
#include "cli/queue_db/sql/shared_tables.sql.inc"
    ;
constexpr const char* shared_aliases_script =
#include "cli/queue_db/sql/shared_aliases.sql.inc"
    ;
constexpr const char* shared_privileges_script =
#include "cli/queue_db/sql/shared_privileges.sql.inc"
    ;
constexpr const char* shared_remove_script =
#include "cli/queue_db/sql/shared_remove.sql.inc"
    ;

// The revision is in a function's body because a dump keeps that.
constexpr const char* shared_homes_query = R"(
WITH objects AS (
  SELECT relnamespace AS home, relname AS name, relowner AS owner, NULL AS body FROM pg_class
   WHERE relkind = 'r'
     AND relname ~ '^ql3_watch_(sources|holds|sightings|presence|reports|history|events)$'
      OR relkind = 'v' AND relname = 'ql3_watch_audit'
  UNION ALL
  SELECT pronamespace, proname, proowner, prosrc FROM pg_proc
   WHERE proname ~ '^ql3_watch_(apply|digest|guard|log|replicated)$')
SELECT n.nspname, pg_get_userbyid(owner), bool_or(name = 'ql3_watch_sources'),
       coalesce(max(substring(body FROM '-- Revision: ([0-9]{1,6})')::int), 1), count(*)
  FROM objects JOIN pg_namespace AS n ON n.oid = home
 WHERE pg_has_role(session_user, owner, 'MEMBER') AND @schemas@
 GROUP BY 1, 2 HAVING bool_or(name <> 'ql3_watch_apply') ORDER BY 1)";

// A schema with shared objects. The names are not quoted.
struct SharedHome {
  std::string schema;
  std::string owner;
  bool has_sources = false;
  int revision = 0;
  bool is_damaged = false;
};

// In all schemas, or in one.
std::vector<SharedHome> shared_homes(Connection& queue, std::vector<std::string>* obstacles,
                                     const std::string& schema = {}) {
  constexpr int shared_object_count = 13;
  const std::string condition =
      schema.empty() ? "true" : "n.nspname = " + presets::sql_literal(schema);
  const Result rows =
      query_pinned(queue, fill_script(shared_homes_query, {{"schemas", condition}}));
  std::map<std::string, std::string> obstacle_of_owner;
  std::vector<SharedHome> homes;
  for (int row = 0; row < rows.rows(); ++row) {
    SharedHome home{std::string(rows.text(row, 0)), std::string(rows.text(row, 1)),
                    rows.boolean(row, 2), static_cast<int>(rows.integer(row, 3))};
    home.is_damaged = home.revision < shared_revision || rows.integer(row, 4) < shared_object_count;
    const auto [known, is_new] = obstacle_of_owner.try_emplace(home.owner);
    if (is_new) known->second = login_obstacle(queue, home.owner);
    const std::string& obstacle = known->second;
    if (obstacle.empty()) {
      homes.push_back(std::move(home));
    } else if (obstacles != nullptr) {
      obstacles->push_back(fmt::format("{}.ql3_watch_sources: {}", home.schema, obstacle));
    }
  }
  return homes;
}

// Where a source's shared objects belong. The names are not quoted.
struct SharedPlace {
  std::string schema;  // may get aliases, unless it is the home
  std::string home;
  std::string owner;
};

// The objects belong to the view's owner, so that they outlive a login that is only its member.
// An owner that cannot create a schema keeps them in the queue's. Replicated tables stay there too.
SharedPlace place_of(Connection& queue, SourceName source, std::span<const SourceName> registered,
                     bool must_move) {
  for (const SourceName& known : registered) {
    if (known.kind != source.kind || known.schema.empty()) continue;
    source.schema = known.schema;
    source.owner = known.owner;
  }
  const Result found =
      query_pinned(queue, fmt::format(R"(
      SELECT schema, CASE WHEN starts_with(schema, 'ql3_watch_') THEN schema
                          WHEN coalesce(pg_get_userbyid(n.nspowner) = owner,
                                        has_database_privilege(owner, current_database(), 'CREATE'))
                          THEN separate ELSE schema END, owner,
             (SELECT bool_or(c.oid IN ({3}))
                FROM pg_class AS c JOIN pg_namespace AS place ON place.oid = c.relnamespace
               WHERE place.nspname = schema AND c.relname ~ '^ql3_watch_'
                 AND pg_get_userbyid(c.relowner) = owner) IS TRUE
        FROM (SELECT ({0})[1]) AS queue (schema)
       CROSS JOIN LATERAL (SELECT ('ql3_watch_' || schema)::name::text) AS wanted (separate)
       CROSS JOIN LATERAL (SELECT coalesce(nullif({2}, '')::name, (
         SELECT viewowner FROM pg_views WHERE ARRAY[schemaname, viewname]::text[] = {1}
            AND pg_has_role(session_user, viewowner, 'MEMBER')), current_user)) AS role (owner)
        LEFT JOIN pg_namespace AS n ON n.nspname = separate)",
                                      name_parts(source.schema), name_parts(source.view),
                                      presets::sql_literal(source.owner),
                                      presets::common_template("replicated")));
  const bool stays = found.boolean(0, 3) && !must_move;
  return {std::string(found.text(0, 0)), std::string(found.text(0, stays ? 0 : 1)),
          std::string(found.text(0, 2))};
}

int installed_revision_in(Connection& queue, const std::string& schema) {
  const std::vector<SharedHome> homes = shared_homes(queue, nullptr, schema);
  return homes.empty() ? 0 : homes.front().revision;
}

// No publication includes the unlogged table.
bool lacks_published_tables(Connection& queue, const std::string& schema) {
  constexpr int logged_tables = 6;
  const Result found = query_pinned(queue, fmt::format(R"(
      SELECT count(*) FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
       WHERE n.nspname = {} AND c.relkind = 'r'
         AND c.relname ~ '^ql3_watch_(holds|sources|sightings|presence|history|events)$')",
                                                       presets::sql_literal(schema)));
  return found.integer(0, 0) < logged_tables;
}

// The shared tables describe the jobs of every source in their schema. A table is found by name,
// because the login may lack USAGE on the schema of another source.
std::string note_job_tables(Connection& queue, const SourceName& added, const SharedPlace& place,
                            std::span<const SourceName> registered) {
  std::vector<SourceName> sources(registered.begin(), registered.end());
  std::erase_if(sources, [&](const SourceName& each) {
    return each.kind == added.kind || (each.schema != presets::sql_identifier(place.home) &&
                                       each.schema != presets::sql_identifier(place.schema));
  });
  sources.push_back(added);
  std::vector<std::string> names;
  std::set<std::string> preset_kinds;
  for (const SourceName& source : sources) {
    if (source.is_preset && source.job_table.empty()) {
      preset_kinds.insert(source.kind);
    } else {
      names.push_back(name_parts(source.is_preset ? source.job_table : source.view));
    }
  }
  if (!preset_kinds.empty()) {
    for (const presets::Queue& each : presets::detect_queues(queue)) {
      if (each.installed_revision == 0 || !preset_kinds.contains(each.settings.kind)) continue;
      names.push_back(fmt::format("ARRAY[{}, {}]", presets::sql_literal(each.schema),
                                  presets::sql_literal(each.preset.table)));
    }
  }
  return fmt::format(R"(
SELECT FROM set_config('ql3_preset.job_tables', ARRAY(
  SELECT c.oid FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = c.relnamespace
   WHERE ARRAY[nspname, relname]::text[] IN ({}))::text, true);
)",
                     names.empty() ? "NULL" : fmt::to_string(fmt::join(names, ", ")));
}

void remove_shared(Connection& queue, const std::string& home, const std::string& owner,
                   const std::string& kind) {
  const ScriptValues values = {{"home", home},
                               {"home_name", "(" + name_parts(home) + ")[1]"},
                               {"kind", presets::sql_literal(kind)},
                               {"tables", "dropped_tables"},
                               {"reject_subscribed", presets::common_template("subscriptions")}};
  queue.run(registration_start + set_local_role(owner) + fill_script(shared_tables_script, values) +
                fill_script(shared_remove_script, values) + "COMMIT",
            act_limit);
}

}  // namespace

std::string registration_script(Connection& queue, const SourceName& source,
                                std::span<const SourceName> registered,
                                RegistrationOptions options) {
  require_safe_login(queue, source);
  const SharedPlace place = place_of(queue, source, registered, options.must_move);
  const int installed = installed_revision_in(queue, place.home);
  const int installed_beside_queue = installed_revision_in(queue, place.schema);
  ScriptValues values = {
      {"home", presets::sql_identifier(place.home)},
      {"home_name", presets::sql_literal(place.home)},
      {"schema", presets::sql_identifier(place.schema)},
      {"schema_name", presets::sql_literal(place.schema)},
      {"prefix", "ql3_watch"},
      {"reject_replicated", presets::common_template("replicated-moves")},
      {"revision", std::to_string(shared_revision)},
      {"installed_revision", std::to_string(std::max(installed, installed_beside_queue))}};
  std::string script = registration_start + set_local_role(place.owner);
  const auto add = [&](std::string_view text) { script += "\n" + fill_script(text, values); };
  const auto note_tables = [&](const char* setting) {
    values["tables"] = setting;
    add(shared_tables_script);
  };
  if (installed <= shared_revision) {
    const bool is_separate = place.home != place.schema;
    if (is_separate) add(shared_move_script);
    if (!options.allow_published && lacks_published_tables(queue, place.home)) {
      add(presets::common_template("publications"));
    }
    note_tables("old_tables");
    add(shared_objects_script);
    if (is_separate) add(shared_aliases_script);
    note_tables("own_tables");
    add(presets::common_template("subscribers"));
    add(shared_privileges_script);
    script += note_job_tables(queue, source, place, registered);
    // An upgrade knows only the schema of the shared tables, and must still grant its use.
    if (place.home.starts_with("ql3_watch_")) values["schema_name"] = "''";
    add(presets::common_template("readers"));
  }
  if (source.by_wrappers()) {
    script += fmt::format("\nINSERT INTO {} VALUES ('{}') ON CONFLICT DO NOTHING;\n",
                          source.recovery, source.kind);
  }
  return script + fmt::format(R"(
INSERT INTO {}.ql3_watch_sources VALUES ('{}', {}, {}, {})
    ON CONFLICT (kind) DO UPDATE SET relation = excluded.relation, transition = excluded.transition;
COMMIT;
)",
                              values.at("home"), source.kind, presets::sql_literal(source.view),
                              presets::sql_literal(source.transition), source.is_preset);
}

void register_source(Connection& queue, const SourceName& source,
                     std::span<const SourceName> registered, RegistrationOptions options) {
  // Running watchers lock the shared tables in several orders, so the script can deadlock.
  constexpr int tries_max = 5;
  const std::string script = registration_script(queue, source, registered, options);
  for (int tries = 1;; ++tries) {
    try {
      queue.run(script, act_limit);
      return;
    } catch (const StoreError& error) {
      if (error.code() != StoreCode::conflict || tries == tries_max) throw;
    }
  }
}

bool would_move(Connection& queue, const SourceName& source) {
  return presets::sql_identifier(place_of(queue, source, {}, true).home) != source.schema;
}

std::string publication_of_new_tables(Connection& queue, const SourceName& source) {
  const SharedPlace place = place_of(queue, source, registered_sources(queue), false);
  if (!lacks_published_tables(queue, place.home)) return {};
  // Publications of a schema have a catalog only since PostgreSQL 15.
  const Result has_schemas =
      query_pinned(queue, "SELECT to_regclass('pg_publication_namespace') IS NOT NULL");
  std::string statement = "SELECT min(pubname::text) FROM pg_publication AS p WHERE puballtables";
  if (has_schemas.boolean(0, 0)) {
    statement += fmt::format(
        " OR p.oid IN (SELECT pnpubid FROM pg_publication_namespace"
        " JOIN pg_namespace AS n ON n.oid = pnnspid WHERE nspname = {})",
        presets::sql_literal(place.home));
  }
  return std::string(query_pinned(queue, statement).text(0, 0));
}

std::vector<SourceName> registered_sources(Connection& queue, std::vector<std::string>* obstacles) {
  std::vector<SharedHome> homes = shared_homes(queue, obstacles);
  std::erase_if(homes, [](const SharedHome& each) { return !each.has_sources; });
  std::vector<OwnersQuery> queries;
  queries.reserve(homes.size());
  for (const SharedHome& home : homes) {
    queries.push_back(
        {home.owner, fmt::format("SELECT kind, relation, transition, is_preset, registration"
                                 " FROM {}.ql3_watch_sources",
                                 presets::sql_identifier(home.schema))});
  }
  std::vector<SourceName> sources;
  for (const QueryRow& row : query_each(queue, queries, 5)) {
    const SharedHome& home = homes.at(row.query);
    const std::vector<std::string>& text = row.fields;
    if (!is_kind(text[0])) continue;
    sources.push_back({text[0], presets::sql_identifier(home.schema), text[1], text[2],
                       text[3] == "t", text[4], home.owner, home.revision, home.is_damaged});
  }
  find_recovery_by_wrappers(queue, sources);
  return sources;
}

void unregister_source(Connection& queue, const SourceName& source) {
  remove_shared(queue, source.schema, source.owner, source.kind);
}

bool remove_abandoned_objects(Connection& queue) {
  bool any = false;
  for (const SharedHome& home : shared_homes(queue, nullptr)) {
    if (home.has_sources) continue;
    remove_shared(queue, presets::sql_identifier(home.schema), home.owner, {});
    any = true;
  }
  return any;
}

}  // namespace ql3::cli::watch
