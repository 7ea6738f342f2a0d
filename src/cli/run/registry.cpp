#include "cli/run/registry.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <unistd.h>

#include "client/base/text.hpp"
#include "client/database/values.hpp"

namespace ql3::cli::wrapper {

namespace {

// Any role could create objects with these names, and the wrapper would run its code. Without
// --schema, a table is therefore trusted only if the worker's role already depends on its owner.
constexpr const char* incarnation_tables_query = R"(
SELECT pg_catalog.quote_ident(n.nspname::text) || '.' || c.relname::text,
       $1::text[] IS NOT NULL
       OR pg_catalog.pg_has_role(session_user, c.relowner, 'MEMBER')
          AND NOT (SELECT rolsuper FROM pg_catalog.pg_roles WHERE rolname = session_user)
       OR pg_catalog.pg_has_role(c.relowner, (SELECT datdba FROM pg_catalog.pg_database
                                               WHERE datname = current_catalog), 'MEMBER')
       OR n.nspname = ANY (pg_catalog.current_schemas(false))
          AND NOT pg_catalog.has_schema_privilege('public', n.oid, 'CREATE'),
       c.oid
  FROM pg_catalog.pg_class AS c
  JOIN pg_catalog.pg_namespace AS n ON n.oid = c.relnamespace
 WHERE c.relname ~ '^ql3[a-z0-9_]*_incarnations$' AND c.relkind = 'r' AND c.relpersistence <> 't'
   AND ($1::text[] IS NULL OR n.nspname::text = ANY ($1::text[])))";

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
  const Result result = query(incarnation_tables_query, {schemas});
  std::vector<IncarnationTable> found;
  found.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) {
    const std::int64_t oid = result.integer(row, 2);
    if (result.boolean(row, 1)) trusted_.insert(oid);
    found.push_back({std::string(result.text(row, 0)), trusted_.contains(oid)});
  }
  return found;
}

bool Registry::enroll(const std::string& table) {
  char host[256] = {};
  gethostname(host, sizeof host - 1);
  const auto age = std::chrono::floor<Milliseconds>(BootClock::now() - launch_.started);
  const Result result = call(
      table,
      "register($1::text, $2::interval, $3::text, $4::integer, $5::interval, source <> 'client'),"
      " source <> 'client' FROM pg_catalog.pg_settings WHERE name = 'application_name'",
      {launch_.tag, interval_parameter(launch_.lease), ascii_text(host),
       std::to_string(launch_.pid),
       fmt::format("{:.3f} seconds", std::chrono::duration<double>(age).count())});
  return result.boolean(0, 1);
}

Renewed Registry::renew(const std::string& table) {
  static constexpr Word<Renewed> words[] = {{"renewed", Renewed::yes},
                                            {"release", Renewed::release_due},
                                            {"ended", Renewed::ended},
                                            {"missing", Renewed::missing}};
  const Result result = call(table, "renew($1::text, $2::boolean)",
                             {launch_.tag, launch_.no_freeze ? "false" : "true"});
  return meaning_of(result.text(0, 0), words);
}

void Registry::record_exit(const std::string& table, int wait_status) {
  call(table, "exit($1::text, $2::integer)", {launch_.tag, std::to_string(wait_status)});
}

std::vector<std::string> Registry::release(const std::string& table) {
  const Result result = call(table, "release()", {});
  std::vector<std::string> waiting;
  waiting.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) waiting.emplace_back(result.text(row, 0));
  return waiting;
}

void Registry::prune(const std::string& table) { call(table, "prune()", {}); }

}  // namespace ql3::cli::wrapper
