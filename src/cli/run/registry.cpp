#include "cli/run/registry.hpp"

#include <algorithm>
#include <chrono>

#include <fmt/format.h>
#include <unistd.h>

#include "cli/run/server_response.hpp"
#include "client/base/text.hpp"
#include "client/database/abandoned_statement.hpp"
#include "client/database/values.hpp"

namespace ql3::cli::wrapper {

namespace {

// Changes when a table of incarnations is created, dropped, moved, upgraded or granted.
// queues/common/renewal.sql computes the same text.
constexpr const char* catalog_mark = R"(
(SELECT pg_catalog.count(*) || ' ' || coalesce(pg_catalog.sum(xmin::text::bigint), 0)
   FROM pg_catalog.pg_class WHERE relkind = 'r' AND relname LIKE 'ql3%!_incarnations' ESCAPE '!'))";

// Nothing but a lease relies on a commit's surviving a failover. Whatever is decided on the other
// records comes later in the WAL. A missing standby must therefore not hold them up.
constexpr const char* local_commit = "pg_catalog.set_config('synchronous_commit', 'local', true)";

constexpr const char* incarnation_tables_query =
#include "cli/run/sql/tables.sql.inc"
    ;

// After ALTER ROLE ... SET role, as with rotating logins, the login's own sessions are hidden.
constexpr const char* tagged_sessions_query = R"(
SELECT pg_catalog.bool_or(tagged AND own_login) IS TRUE,
       pg_catalog.bool_or(application_name = $1::text AND own_login
                          AND client_addr <> pg_catalog.inet_client_addr()) IS TRUE,
       pg_catalog.bool_or(tagged AND NOT own_login) IS TRUE,
       pg_catalog.max(application_name) FILTER (
         WHERE own_login AND NOT pg_catalog.starts_with(application_name, 'ql3')
           AND client_addr IS NOT DISTINCT FROM pg_catalog.inet_client_addr()
           AND backend_start > pg_catalog.now() - $2::interval),
       pg_catalog.bool_or(tagged AND own_login AND application_name <> $1::text) IS TRUE,
       pg_catalog.bool_or(application_name = $1::text AND own_login
                          AND client_addr IS NOT DISTINCT FROM pg_catalog.inet_client_addr()
                          AND backend_start < pg_catalog.now() - interval '1 second') IS TRUE
  FROM pg_catalog.set_config('role', 'none', true) AS login,
       LATERAL (SELECT *, pg_catalog.starts_with(application_name, $1::text)
                          OR application_name = 'Supavisor - ' || $1::text AS tagged,
                       usename = session_user AND datname = current_catalog AS own_login
                  FROM pg_catalog.pg_stat_activity
                 WHERE pid <> pg_catalog.pg_backend_pid() AND login IS NOT NULL OFFSET 0) AS s)";

ConnectionOptions noting_missed_standby(ConnectionOptions options, bool& missed) {
  options.on_notice = [&missed](std::string_view /*state*/, std::string_view message) {
    if (message == standby_wait_ended) missed = true;
  };
  return options;
}

std::string age_parameter(const Incarnation& incarnation) {
  const auto age = std::chrono::floor<Milliseconds>(BootClock::now() - incarnation.started);
  return fmt::format("{:.3f} seconds", std::chrono::duration<double>(age).count());
}

std::string patience_of(const RenewalTerms& terms) {
  if (terms.presume_after == Milliseconds(0)) return "NULL";
  return fmt::format("'{}'", interval_parameter(terms.presume_after));
}

}  // namespace

Registry::Registry(const Launch& launch)
    : launch_(launch), connection_(noting_missed_standby(launch.database, missed_standby_)) {}

void Registry::disconnect() {
  connection_.drop();
  ++breaks_;
}

Result Registry::query(const std::string& statement, std::initializer_list<Parameter> parameters) {
  missed_standby_ = false;
  try {
    return connection_.query(statement.c_str(), {parameters.begin(), parameters.size()},
                             launch_.statement_limit());
  } catch (const StoreError& error) {
    if (is_connection_failure(error)) ++breaks_;
    throw;
  }
}

// The functions of the table X_incarnations are named X_incarnation_*.
Result Registry::call(std::string_view table, std::string_view function,
                      std::initializer_list<Parameter> parameters) {
  table.remove_suffix(1);
  return query(fmt::format("SELECT {}_{} WHERE {} IS NOT NULL", table, function, local_commit),
               parameters);
}

Result Registry::call_each(TableGroup tables, const Branch& branch, bool is_durable,
                           std::string_view extra) {
  std::string statement = fmt::format("SELECT -1, {}::text, $1::text, {}::text", extra,
                                      is_durable ? "NULL" : local_commit);
  for (std::size_t at = 0; at < tables.size(); ++at) {
    const std::string_view name = tables[at].name;
    statement += fmt::format(" UNION ALL SELECT {}, {}", at,
                             branch(tables[at], name.substr(0, name.size() - 1)));
  }
  return query(statement, {launch_.self.tag});
}

std::vector<IncarnationTable> Registry::tables() {
  Parameter schemas;
  if (!launch_.schemas.empty()) schemas = array_parameter(launch_.schemas);
  std::vector<std::string> known;
  known.reserve(trusted_.size());
  for (const std::int64_t oid : trusted_) known.push_back(std::to_string(oid));
  const Result result = query(fmt::format(fmt::runtime(incarnation_tables_query), catalog_mark),
                              {schemas, array_parameter(known)});
  std::vector<IncarnationTable> found;
  found.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) {
    const auto flag = [&](const char* name) { return result.boolean(row, result.column(name)); };
    const auto text = [&](const char* name) {
      return std::string(result.text(row, result.column(name)));
    };
    const std::int64_t oid = result.integer(row, result.column("oid"));
    if (flag("is_trusted")) trusted_.insert(oid);
    found.push_back({.name = text("name"),
                     .trusted = trusted_.contains(oid),
                     .is_preset = flag("is_preset"),
                     .is_outdated = flag("is_outdated"),
                     .is_crowded = flag("is_crowded"),
                     .reads_names = flag("reads_names"),
                     .spares_sessions = flag("spares_sessions"),
                     .queue_schema = text("queue_schema")});
    seen_catalog_ = listed_catalog_ = text("catalog_mark");
  }
  std::stable_partition(found.begin(), found.end(),
                        [this](const IncarnationTable& each) { return used_.contains(each.name); });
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
      " pooled, renamed, prefixed FROM (SELECT source <> 'client' AS pooled,"
      " pg_catalog.starts_with(setting, 'Supavisor - ') AS prefixed,"
      " NOT pg_catalog.starts_with(setting, $6::text) AS renamed"
      " FROM pg_catalog.pg_settings WHERE name = 'application_name') AS own",
      {incarnation.tag, interval_parameter(launch_.lease), incarnation.host,
       std::to_string(incarnation.pid), age_parameter(incarnation), name});
  if (result.boolean(0, 3)) return Route::prefixed;
  if (result.boolean(0, 2)) return Route::renamed;
  return result.boolean(0, 1) ? Route::pooled : Route::direct;
}

std::vector<Renewal> Registry::renew(TableGroup tables, const RenewalTerms& terms) {
  static constexpr Word<Renewed> words[] = {{"renewed", Renewed::yes},
                                            {"release", Renewed::release_due},
                                            {"ended", Renewed::ended},
                                            {"forfeited", Renewed::forfeited},
                                            {"missing", Renewed::missing}};
  const std::string patience = patience_of(terms);
  const auto branch = [&](const IncarnationTable& table, std::string_view prefix) {
    if (!table.is_preset) {
      return fmt::format("{}_renew($1::text, {}), 'false', NULL", prefix, terms.will_freeze);
    }
    return fmt::format(
        "result, is_witness::text, {0}_due($1::text, {1})::text"
        " FROM {0}_attend($1::text, {2}, {3}::interval, {4}, {5}, {6})",
        prefix, launch_.has_worker(), terms.will_freeze, patience, terms.end_is_sign,
        terms.tag_seen, terms.reconnected);
  };
  const Result result = call_each(tables, branch, terms.is_durable, catalog_mark);
  // Someone cancelled the wait. The renewal is visible, but a failover could lose it.
  if (missed_standby_) {
    throw StoreError(StoreCode::cancelled, "the synchronous standby did not confirm the renewal");
  }
  std::vector<Renewal> renewals(tables.size());
  for (int row = 0; row < result.rows(); ++row) {
    if (const std::int64_t at = result.integer(row, 0); at < 0) {
      seen_catalog_ = result.text(row, 1);
    } else {
      renewals.at(static_cast<std::size_t>(at)) = {meaning_of(result.text(row, 1), words),
                                                   result.text(row, 2) == "true",
                                                   result.text(row, 3) == "true"};
    }
  }
  return renewals;
}

std::vector<bool> Registry::renew_quietly(TableGroup tables, const RenewalTerms& terms) {
  std::string statement;
  for (const IncarnationTable& table : tables) {
    const std::string prefix = table.name.substr(0, table.name.size() - 1);
    if (statement.empty()) statement = fmt::format("SELECT {}_catalog()", prefix);
    statement += fmt::format(", {}_quiet($1::text, {}::interval, {}, {})", prefix,
                             patience_of(terms), terms.end_is_sign, terms.tag_seen);
  }
  const Result result = query(statement, {launch_.self.tag});
  seen_catalog_ = result.text(0, 0);
  std::vector<bool> renewed(tables.size());
  for (std::size_t at = 0; at < tables.size(); ++at)
    renewed[at] = result.text(0, static_cast<int>(at) + 1) == "t";
  return renewed;
}

void Registry::take_stops(TableGroup tables, bool stopping, Milliseconds idle_for,
                          StopRequests& into) {
  const auto branch = [&](const IncarnationTable& /*table*/, std::string_view prefix) {
    return fmt::format(
        "* FROM (SELECT job, grace_ms::text, overran::text"
        " FROM {}_stop($1::text, {}, interval '{} ms') AS s ORDER BY s.grace_ms LIMIT 1) AS "
        "soonest",
        prefix, stopping, idle_for.count());
  };
  const Result result = call_each(tables, branch, false);
  for (int row = 0; row < result.rows(); ++row) {
    if (result.integer(row, 0) < 0) continue;
    if (result.is_null(row, 2)) {
      into.is_suspect = true;
      continue;
    }
    const std::string job = ascii_text(clean_text(result.text(row, 1), 255));
    std::string reason = fmt::format("job {} is being requeued", job);
    if (result.is_null(row, 3)) {
      into.is_restart = true;
      reason = "it took no due job within --restart-stalled";
    } else if (result.text(row, 3) == "true") {
      reason = fmt::format("job {} has overrun --max-runtime", job);
    }
    into.stops.push_back({reason, Milliseconds(result.integer(row, 2))});
  }
}

void Registry::report_shutdown(TableGroup tables, Clock::Time until) {
  const auto left = std::chrono::floor<Milliseconds>(until - BootClock::now());
  const auto branch = [&](const IncarnationTable& /*table*/, std::string_view prefix) {
    return fmt::format("{}_shutdown($1::text, '{} ms')::text, NULL, NULL", prefix, left.count());
  };
  call_each(tables, branch, false);
}

void Registry::report_leftovers(const IncarnationTable& table, int wait_status, bool stays) {
  if (!table.is_preset) return;
  call(table.name, "leftovers($1::text, $2::integer, $3::boolean)",
       {launch_.self.tag, std::to_string(wait_status), fmt::to_string(stays)});
}

void Registry::record_exit(const std::string& table, const Incarnation& incarnation,
                           int wait_status) {
  call(table, "exit($1::text, $2::integer)", {incarnation.tag, std::to_string(wait_status)});
}

// Only the renewal tells every role whether a row exists. After the exit, it renews nothing.
bool Registry::knows_ended(const std::string& table, const Incarnation& incarnation,
                           int wait_status) {
  record_exit(table, incarnation, wait_status);
  return call(table, "renew($1::text, false) <> 'missing'", {incarnation.tag}).boolean(0, 0) ||
         call(table, "has_job($1::text) IS TRUE", {incarnation.tag}).boolean(0, 0);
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
  return {result.boolean(0, 0),  result.boolean(0, 1),           result.boolean(0, 2),
          !result.is_null(0, 3), std::string(result.text(0, 3)), result.boolean(0, 4),
          result.boolean(0, 5)};
}

bool Registry::has_job(const std::string& table) {
  return call(table, "has_job($1::text) IS TRUE", {launch_.self.tag}).boolean(0, 0);
}

bool Registry::find_use(const IncarnationTable& table) {
  if (used_.contains(table.name)) return true;
  const bool is_used = table.is_preset && !table.reads_names
                           ? call(table.name, "took($1::text)", {launch_.self.tag}).boolean(0, 0)
                           : has_job(table.name);
  if (is_used) used_.insert(table.name);
  return is_used;
}

std::string Registry::recovery_obstacle(const std::string& table) {
  return std::string(call(table, "obstacle()", {}).text(0, 0));
}

bool Registry::is_unproxied() {
  const Result result = query("SELECT pg_catalog.inet_client_port()", {});
  const Connection::Endpoint own = connection_.endpoint();
  if (!result.is_null(0, 0)) return result.integer(0, 0) == own.local_port;
  // A proxy such as Cloud SQL's can have a Unix socket at both ends. Only the server itself keeps
  // a lock file beside its socket.
  return !own.socket_file.empty() && access((own.socket_file + ".lock").c_str(), F_OK) == 0;
}

}  // namespace ql3::cli::wrapper
