#include "cli/run/registry.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>

#include "cli/run/server_response.hpp"
#include "client/base/text.hpp"
#include "client/database/values.hpp"

namespace ql3::cli::wrapper {

namespace {

// Any role could create objects with these names, and the wrapper would run its code. Without
// --schema, a table is therefore trusted only if the worker's role already depends on its owner.
// A preset's table in ql3's own schema names the queue's schema in its comment. It counts as being
// there only if its owner has a relation in that schema.
constexpr const char* incarnation_tables_query = R"(
SELECT pg_catalog.quote_ident(n.nspname::text) || '.' || c.relname::text,
       $1::text[] IS NOT NULL
       OR pg_catalog.pg_has_role(session_user, c.relowner, 'MEMBER')
          AND NOT (SELECT rolsuper FROM pg_catalog.pg_roles WHERE rolname = session_user)
       OR pg_catalog.pg_has_role(c.relowner, (SELECT datdba FROM pg_catalog.pg_database
                                               WHERE datname = current_catalog), 'MEMBER')
       OR home.nspname = ANY (pg_catalog.current_schemas(false))
          AND NOT pg_catalog.has_schema_privilege('public', home.oid, 'CREATE'),
       c.oid,
       EXISTS (SELECT FROM pg_catalog.pg_proc
                WHERE proname = (pg_catalog.left(c.relname::text, -1) || '_stop')::name
                  AND pronamespace = c.relnamespace AND proowner = c.relowner)
  FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
 CROSS JOIN LATERAL (
       SELECT s.oid, s.nspname FROM pg_catalog.pg_namespace AS s
        WHERE s.oid = n.oid
           OR 'ql3 leases of schema ' || s.nspname::text
              = (SELECT description FROM pg_catalog.pg_description
                  WHERE objoid = c.oid AND classoid = c.tableoid AND objsubid = 0)
              AND EXISTS (SELECT FROM pg_catalog.pg_class AS r
                           WHERE r.relnamespace = s.oid AND r.relowner = c.relowner)
        ORDER BY s.oid = n.oid LIMIT 1) AS home
 WHERE c.relname ~ '^ql3[a-z0-9_]*_incarnations$' AND c.relkind = 'r' AND c.relpersistence <> 't'
   AND ($1::text[] IS NULL OR n.nspname::text = ANY ($1::text[])
        OR home.nspname::text = ANY ($1::text[]) OR c.oid = ANY ($2::oid[])))";

constexpr const char* tagged_sessions_query = R"(
SELECT pg_catalog.bool_or(tagged AND own_login) IS TRUE,
       pg_catalog.bool_or(application_name = $1::text AND own_login
                          AND client_addr <> pg_catalog.inet_client_addr()) IS TRUE,
       pg_catalog.bool_or(tagged AND NOT own_login) IS TRUE,
       pg_catalog.max(application_name) FILTER (
         WHERE own_login AND NOT pg_catalog.starts_with(application_name, 'ql3')
           AND client_addr IS NOT DISTINCT FROM pg_catalog.inet_client_addr()
           AND backend_start > pg_catalog.now() - $2::interval)
  FROM (SELECT *, pg_catalog.starts_with(application_name, $1::text) AS tagged,
               usename = session_user AND datname = current_catalog AS own_login
          FROM pg_catalog.pg_stat_activity WHERE pid <> pg_catalog.pg_backend_pid()) AS sessions)";

std::string age_parameter(const Incarnation& incarnation) {
  const auto age = std::chrono::floor<Milliseconds>(BootClock::now() - incarnation.started);
  return fmt::format("{:.3f} seconds", std::chrono::duration<double>(age).count());
}

}  // namespace

Result Registry::query(const std::string& statement, std::initializer_list<Parameter> parameters) {
  const auto limit = std::clamp<Milliseconds>(launch_.lease / 3, std::chrono::seconds(1),
                                              std::chrono::seconds(10));
  return connection_.query(statement.c_str(), {parameters.begin(), parameters.size()}, limit);
}

// The functions of the table X_incarnations are named X_incarnation_*.
Result Registry::call(std::string_view table, std::string_view function,
                      std::initializer_list<Parameter> parameters) {
  table.remove_suffix(1);
  return query(fmt::format("SELECT {}_{}", table, function), parameters);
}

std::vector<IncarnationTable> Registry::tables() {
  Parameter schemas;
  if (!launch_.schemas.empty()) schemas = array_parameter(launch_.schemas);
  std::vector<std::string> known;
  known.reserve(trusted_.size());
  for (const std::int64_t oid : trusted_) known.push_back(std::to_string(oid));
  const Result result = query(incarnation_tables_query, {schemas, array_parameter(known)});
  std::vector<IncarnationTable> found;
  found.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) {
    const std::int64_t oid = result.integer(row, 2);
    if (result.boolean(row, 1)) trusted_.insert(oid);
    found.push_back(
        {std::string(result.text(row, 0)), trusted_.contains(oid), result.boolean(row, 3)});
  }
  return found;
}

Route Registry::enroll(const std::string& table, const Incarnation& incarnation) {
  std::string name = connection_setting(launch_.database, "application_name");
  if (name.empty()) name = launch_.database.application_name;
  // The server replaces non-ASCII characters and cuts long names, so only the start is compared.
  name.resize(std::min<std::size_t>(name.size(), ascii_text(name) == name ? 32 : 0));
  const Result result = call(
      table,
      "register($1::text, $2::interval, $3::text, $4::integer, $5::interval, pooled OR renamed),"
      " pooled, renamed FROM (SELECT source <> 'client' AS pooled,"
      " NOT pg_catalog.starts_with(setting, $6::text) AS renamed"
      " FROM pg_catalog.pg_settings WHERE name = 'application_name') AS own",
      {incarnation.tag, interval_parameter(launch_.lease), incarnation.host,
       std::to_string(incarnation.pid), age_parameter(incarnation), name});
  if (result.boolean(0, 2)) return Route::renamed;
  return result.boolean(0, 1) ? Route::pooled : Route::direct;
}

Renewed Registry::renew(const std::string& table, bool will_freeze) {
  static constexpr Word<Renewed> words[] = {{"renewed", Renewed::yes},
                                            {"release", Renewed::release_due},
                                            {"ended", Renewed::ended},
                                            {"missing", Renewed::missing}};
  const Result result = call(table, "renew($1::text, $2::boolean)",
                             {launch_.self.tag, will_freeze ? "true" : "false"});
  return meaning_of(result.text(0, 0), words);
}

std::optional<Lease::Stop> Registry::take_stop(const std::string& table, bool stopping) {
  const Result result =
      query(fmt::format("SELECT job, grace_ms, overran FROM {}_stop($1::text, $2::boolean)"
                        " ORDER BY grace_ms LIMIT 1",
                        table.substr(0, table.size() - 1)),
            {launch_.self.tag, stopping ? "true" : "false"});
  if (result.rows() == 0) return std::nullopt;
  const std::string job = ascii_text(clean_text(result.text(0, 0), 255));
  return Lease::Stop{result.boolean(0, 2) ? fmt::format("job {} has overrun --max-runtime", job)
                                          : fmt::format("an operator is requeueing job {}", job),
                     Milliseconds(result.integer(0, 1))};
}

void Registry::record_exit(const std::string& table, const Incarnation& incarnation,
                           int wait_status) {
  call(table, "exit($1::text, $2::integer)", {incarnation.tag, std::to_string(wait_status)});
}

std::vector<std::string> Registry::release(const std::string& table) {
  const Result result = call(table, "release()", {});
  std::vector<std::string> waiting;
  waiting.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) waiting.emplace_back(result.text(row, 0));
  return waiting;
}

void Registry::prune(const std::string& table) { call(table, "prune()", {}); }

TaggedSessions Registry::sessions() {
  const Result result =
      query(tagged_sessions_query, {launch_.self.tag, age_parameter(launch_.self)});
  return {result.boolean(0, 0), result.boolean(0, 1), result.boolean(0, 2), !result.is_null(0, 3),
          result.is_null(0, 3) ? "" : std::string(result.text(0, 3))};
}

bool Registry::has_job(const std::string& table) {
  return call(table, "has_job($1::text) IS TRUE", {launch_.self.tag}).boolean(0, 0);
}

}  // namespace ql3::cli::wrapper
