#include "cli/findings/installation.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <nlohmann/json.hpp>

#include "cli/queue_db/lost_options.hpp"
#include "cli/queue_db/registration.hpp"
#include "cli/findings/statements.hpp"
#include "cli/presets/placement.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/presets/statements.hpp"
#include "cli/presets/table/sql_text.hpp"
#include "cli/base/remedy.hpp"
#include "cli/queue_db/script.hpp"

namespace ql3::cli::findings {

namespace {

constexpr const char* exposed_jobs_query =
#include "cli/findings/sql/exposed_jobs.sql.inc"
    ;

// The rows of the query's table "given".
std::vector<std::string> describing_relations(std::span<const presets::Queue> queues,
                                              std::span<const watch::SourceName> sources) {
  using presets::sql_literal;
  std::vector<std::string> rows;
  std::map<std::string, std::string> job_tables;
  for (const presets::Queue& queue : queues) {
    if (queue.installed_revision == 0) continue;
    const std::string table =
        fmt::format("ARRAY[{}, {}]", sql_literal(queue.schema), sql_literal(queue.preset.table));
    job_tables[queue.settings.kind] = table;
    rows.push_back(fmt::format("({}, ARRAY[{}, {}], {}, ARRAY[{}, {}])", table,
                               sql_literal(queue.home()), sql_literal(queue.schema),
                               sql_literal(queue.preset.prefix() + "_"),
                               sql_literal(queue.preset.view), sql_literal(queue.preset.records)));
  }
  for (const watch::SourceName& source : sources) {
    const auto table = job_tables.find(source.kind);
    // The queue's schema may have views of the shared tables.
    rows.push_back(
        fmt::format("({0}, {1} || ({0})[1], 'ql3_watch_', ARRAY[]::text[])",
                    table == job_tables.end() ? watch::name_parts(source.view) : table->second,
                    watch::name_parts(source.schema)));
  }
  return rows;
}

// Whether ql3's tables and views show a role the jobs that row security hides from it.
// One remedy for all roles and queues. Reads only the system catalogs.
std::optional<Finding> find_exposed_jobs(Connection& connection,
                                         std::span<const presets::Queue> queues,
                                         std::span<const watch::SourceName> sources) {
  constexpr const char* has_row_security =
      "SELECT EXISTS (SELECT FROM pg_class WHERE relrowsecurity)";
  if (!watch::query_pinned(connection, has_row_security).boolean(0, 0)) return std::nullopt;
  const std::vector<std::string> given = describing_relations(queues, sources);
  if (given.empty()) return std::nullopt;
  const Result found = watch::query_pinned(
      connection,
      watch::fill_script(exposed_jobs_query, {{"given", fmt::to_string(fmt::join(given, ", "))}}));
  if (found.rows() == 0) return std::nullopt;
  return advisory(warning(
      "jobs_exposed",
      fmt::format(R"(role "{}" can read in {} the jobs that row security hides from it)",
                  found.text(0, 0), found.text(0, 1)),
      fmt::format("unless these roles may see the jobs of every tenant, leave ql3's tables out of "
                  "any dump that they make, and run as the owner: {}",
                  found.text(0, 2))));
}

constexpr const char* blocked_triggers_query =
#include "cli/findings/sql/blocked_triggers.sql.inc"
    ;

// A cost of 2000 is that of about 100,000 narrow rows. Citus shows the plan of one shard.
// CONCURRENTLY does not work for a partitioned table, so this lists its partitions.
constexpr const char* unindexed_tables_query = R"sql(
SELECT oid::regclass::text AS name, quote_ident((@key_names@)[1]) AS key FROM pg_class
 WHERE oid IN (SELECT '@table@'::regclass UNION SELECT relid FROM pg_partition_tree('@table@'))
   AND relkind = 'r'
   AND (SELECT sum(substring(line FROM 'Seq Scan on .*[.][.]([0-9.]+) rows')::float8)
               * coalesce(max(substring(line FROM 'Task Count: ([0-9]+)')::integer), 1)
          FROM @home@.@prefix@_running_plan(true) AS line) > 2000
   AND EXISTS (SELECT FROM @home@.@prefix@_running_plan(false) AS line
                WHERE strpos(line, 'Seq Scan on ' || CASE
                        WHEN relispartition AND @home@.@prefix@_is_local()
                        THEN quote_ident(relname) || ' ' ELSE '' END) > 0)
 ORDER BY 1)sql";

// The source lists such jobs only if the table is cheap to scan. The first argument of the trigger
// is the time of the setup, which has recorded all jobs that were running.
constexpr const char* unrecorded_jobs_query = R"(
SELECT count(*) AS jobs, min(@home@.@prefix@_id_of(j.*)::text) AS id FROM @table@ AS j
 WHERE (SELECT pg_sequence_last_value('@home@.@prefix@_missed_at')
               > 1e6 * substring(encode(tgargs, 'escape') FROM '^[0-9.]+')::numeric
          FROM pg_trigger WHERE tgrelid = '@table@'::regclass AND tgname = 'ql3_taken')
   AND NOT @home@.@prefix@_may_scan() AND @running:j@
   AND NOT EXISTS (SELECT FROM @home@.@records@ AS a WHERE a.id = @home@.@prefix@_id_of(j.*)))";

constexpr const char* schema_names_query =
    "SELECT name, quote_ident(name), quote_ident({1}), quote_ident(('ql3_watch_' || name)::name),"
    " (SELECT string_agg(DISTINCT coalesce(nullif(grantee, 0)::regrole::text, 'PUBLIC'), ', ')"
    "    FROM pg_namespace, aclexplode(nspacl) WHERE nspname = name AND privilege_type = 'CREATE'"
    "     AND grantee <> nspowner AND pg_get_userbyid(grantee) <> {1})"
    " FROM (SELECT ({0})[1]) AS given (name)";

// Those in which only their owner can create objects.
constexpr const char* closed_schemas_query = R"(
SELECT nspname, pg_get_userbyid(nspowner) FROM pg_namespace
 WHERE NOT EXISTS (SELECT FROM aclexplode(nspacl)
                    WHERE privilege_type = 'CREATE' AND grantee <> nspowner))";

// A requeue turns row_security off, so that no policy can hide a job from it. The application's
// trigger expects its policies to apply.
Finding trigger_policy_finding(const nlohmann::json& row) {
  return warning(
      "trigger_row_security",
      fmt::format(R"(trigger "{}" may fail every requeue: it uses table {}.{}, whose policies )"
                  "raise an error there, because a requeue runs with row_security = off",
                  inspect::text_of(row, "trigger"), inspect::text_of(row, "schema"),
                  inspect::text_of(row, "object")),
      fmt::format("keep the policies, and let them apply in the trigger; add this to the "
                  "function's migration, and run it: ALTER FUNCTION {} SET row_security = on;",
                  inspect::text_of(row, "function")));
}

void add_blocked_triggers(inspect::QueueReader& reader, const presets::Queue& queue,
                          std::vector<Finding>& found) {
  // These schemas were on the path in earlier releases, and stay there.
  std::vector<std::string> searched;
  if (queue.settings.table) searched = queue.settings.table->search_path;
  if (queue.preset.name == "procrastinate") searched = {queue.schema};
  const watch::ScriptValues values = {
      {"searched", presets::sql_literal(array_parameter(searched))},
      {"trusts_session", fmt::to_string(!presets::has_own_search_path(reader.connection()))}};
  for (const nlohmann::json& row : reader.rows(queue, blocked_triggers_query, values)) {
    if (!row.at("function").is_null()) {
      found.push_back(trigger_policy_finding(row));
      continue;
    }
    const bool is_shared = row.at("is_shared") == true;
    found.push_back(warning(
        "trigger_path",
        fmt::format(
            R"(trigger "{}" may fail every requeue: it names "{}" without the schema "{}", )"
            "which {}",
            inspect::text_of(row, "trigger"), inspect::text_of(row, "object"),
            inspect::text_of(row, "schema"),
            is_shared ? "ql3 does not search because another role can create objects there"
                      : "is not on the search path of the table's owner"),
        "qualify that name with its schema in the trigger's function"));
  }
}

void add_missing_index(inspect::QueueReader& reader, const presets::Queue& queue,
                       const std::string& running, std::vector<Finding>& found) {
  std::string statements;
  // A comment in the option would hide the statements after it.
  const std::string predicate = presets::join_sql(presets::split_sql("--running", running));
  for (const nlohmann::json& row : reader.rows(queue, unindexed_tables_query)) {
    statements +=
        fmt::format(" CREATE INDEX CONCURRENTLY ON {} ({}) WHERE {};",
                    inspect::text_of(row, "name"), inspect::text_of(row, "key"), predicate);
  }
  if (statements.empty()) return;
  found.push_back(warning("table_scanned",
                          "each check reads the whole table, which has no index for --running",
                          "run:" + statements));
}

void add_unrecorded_jobs(inspect::QueueReader& reader, const presets::Queue& queue,
                         std::vector<Finding>& found) {
  const nlohmann::json row = reader.rows(queue, unrecorded_jobs_query).at(0);
  const std::int64_t jobs = inspect::number_of(row, "jobs").value_or(0);
  if (jobs == 0) return;
  found.push_back(failure(
      "take_unrecorded",
      fmt::format(
          "ql3 could not record the worker of {}, such as job {}, and would not notice its death",
          oncall::counted(jobs, "running job"), inspect::text_of(row, "id")),
      "let such jobs finish, or have them listed as unknown with " +
          setup_command(queue.settings.kind)));
}

Finding lost_grants_finding(const std::string& kind, const presets::LostGrants& lost) {
  const std::string text =
      "ql3's objects lack their privileges, as after a revocation or a dump with --no-acl";
  const std::string fix = "run " + setup_command(kind);
  if (lost.locked_out.empty()) return warning("grants_lost", text, fix).of(kind);
  return failure("grants_lost",
                 fmt::format(R"({}, so the workers of role "{}" are unprotected)", text,
                             lost.locked_out),
                 fix)
      .of(kind);
}

// Gathers one remedy for all schemas, because a part of it would leave the hole open.
class OpenSchemas {
 public:
  explicit OpenSchemas(Connection& connection) : connection_(connection) {
    const Result rows = watch::query_pinned(connection, closed_schemas_query);
    for (int row = 0; row < rows.rows(); ++row)
      closed_.emplace(presets::sql_identifier(rows.text(row, 0)), rows.text(row, 1));
  }

  // `schema` is quoted. `own_schema` is where its objects belong, or empty for ql3_watch_*.
  void check(const std::string& schema, const std::string& owner, const std::string& own_schema) {
    if (closed_.contains({schema, owner})) return;
    const Result names = watch::query_pinned(
        connection_,
        fmt::format(schema_names_query, watch::name_parts(schema), presets::sql_literal(owner)));
    const std::string name(names.text(0, 0));
    const std::string login = presets::other_creator(connection_, name, owner);
    if (login.empty()) return;
    text_ = fmt::format(R"(role "{}" may create functions in schema "{}", )"
                        R"(and could make ql3 run them as role "{}")",
                        login, name, owner);
    if (name == own_schema || name.starts_with("ql3_watch_")) {
      revocations_.insert(
          names.is_null(0, 4)
              ? fmt::format("ALTER SCHEMA {} OWNER TO {};", names.text(0, 1), names.text(0, 2))
              : fmt::format("REVOKE CREATE ON SCHEMA {} FROM {} CASCADE;", names.text(0, 1),
                            names.text(0, 4)));
    } else {
      creations_.insert(fmt::format(
          "CREATE SCHEMA IF NOT EXISTS {} AUTHORIZATION {};",
          own_schema.empty() ? names.text(0, 3) : std::string_view(own_schema), names.text(0, 2)));
    }
  }

  std::vector<Finding> findings() const {
    if (text_.empty()) return {};
    std::string fix;
    if (!revocations_.empty()) {
      fix = fmt::format(
          "move any object of another role out of ql3's schemas, and run as their owner or a "
          "superuser: {}",
          fmt::join(revocations_, " "));
    }
    if (!creations_.empty()) {
      fix += fmt::format("{}have the database's owner run: {} then run {}, and restart any watcher",
                         fix.empty() ? "" : " also ", fmt::join(creations_, " "),
                         printed_command("setup", "--objects own-schema"));
    }
    return {advisory(failure("shared_schema", text_, fix))};
  }

 private:
  Connection& connection_;
  std::set<std::pair<std::string, std::string>> closed_;  // quoted schemas, with their owners
  std::string text_;
  std::set<std::string> creations_;
  std::set<std::string> revocations_;  // for ql3's own schemas
};

}  // namespace

std::vector<Finding> examine_job_table(inspect::QueueReader& reader, const presets::Queue& queue) {
  std::vector<Finding> found;
  if (!queue.has_known_objects()) return found;
  add_blocked_triggers(reader, queue, found);
  if (queue.settings.table && queue.preset.form == presets::Form::column) {
    add_missing_index(reader, queue, queue.settings.table->options.running, found);
  } else if (queue.settings.table) {
    add_unrecorded_jobs(reader, queue, found);
  }
  for (Finding& finding : found) finding.kind = queue.settings.kind;
  return found;
}

std::vector<Finding> examine_installation(inspect::QueueReader& reader,
                                          const presets::Queue& queue) {
  std::vector<Finding> found = examine_statements(reader, queue);
  for (Finding& each : examine_job_table(reader, queue)) found.push_back(std::move(each));
  if (const auto lost = presets::find_lost_grants(reader.connection(), queue))
    found.push_back(lost_grants_finding(queue.settings.kind, *lost));
  return found;
}

std::vector<Finding> examine_schemas(inspect::QueueReader& reader) {
  OpenSchemas schemas(reader.connection());
  for (const presets::Queue& queue : reader.queues()) {
    if (queue.installed_revision == 0 || queue.owner.empty()) continue;
    schemas.check(presets::sql_identifier(queue.home()), queue.owner,
                  presets::own_schema_of(queue.settings.kind));
  }
  std::set<std::string> seen;
  const std::vector<watch::SourceName> sources = watch::registered_sources(reader.connection());
  for (const watch::SourceName& source : sources) {
    if (seen.insert(source.schema).second) schemas.check(source.schema, source.owner, {});
  }
  std::vector<Finding> found = schemas.findings();
  const inspect::QueueSnapshot queues = reader.queues();
  if (auto exposed =
          find_exposed_jobs(reader.connection(), {queues.begin(), queues.end()}, sources))
    found.push_back(std::move(*exposed));
  for (const watch::UnnamedTrace& trace : watch::find_unnamed_traces(reader.connection())) {
    // A library's queue has a finding of its own.
    if (std::ranges::count(reader.queues(), trace.schema, &presets::Queue::schema) > 0) continue;
    found.push_back(advisory(failure(
        "setup_lost",
        fmt::format(R"(schema "{}" had a queue whose setup is lost, as in a dump without ql3's )"
                    "schemas",
                    trace.schema),
        fmt::format("run {}; or, if the queue is gone: DROP FUNCTION {};",
                    printed_command("setup", "--table NAME OPTIONS"), trace.function))));
  }
  return found;
}

std::vector<Finding> examine_lost_options(inspect::QueueReader& reader) {
  std::vector<Finding> found;
  const inspect::QueueSnapshot queues = reader.queues();
  for (const watch::LostOptions& lost :
       watch::find_lost_options(reader.connection(), {queues.begin(), queues.end()})) {
    found.push_back(failure("options_lost", watch::LostOptions::text, lost.fix()).of(lost.kind));
    found.back().title = "Queue " + lost.kind;  // ql3 doctor's headline may name another
  }
  return found;
}

}  // namespace ql3::cli::findings
