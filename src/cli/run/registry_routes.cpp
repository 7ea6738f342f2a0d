// Whether the wrapper's connection and its worker's sessions reach the server directly.
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <unistd.h>

#include "cli/run/processes.hpp"
#include "cli/run/registry.hpp"

namespace ql3::cli::wrapper {

namespace {

constexpr const char* own_sessions_query = R"(
SELECT pid, (1000 * pg_catalog.date_part('epoch', pg_catalog.now() - backend_start))::bigint,
       pg_catalog.starts_with(state, 'idle') IS TRUE,
       client_addr IS NOT DISTINCT FROM pg_catalog.inet_client_addr()
  FROM pg_catalog.set_config('role', 'none', true) AS login,
       LATERAL (SELECT * FROM pg_catalog.pg_stat_activity WHERE login IS NOT NULL OFFSET 0) AS s
 WHERE application_name = $1::text AND usename = session_user AND datname = current_catalog
   AND backend_type = 'client backend')";

constexpr const char* client_ports_query = R"(
SELECT pid, client_port
  FROM pg_catalog.set_config('role', 'none', true) AS login,
       LATERAL (SELECT * FROM pg_catalog.pg_stat_activity WHERE login IS NOT NULL OFFSET 0) AS s
 WHERE application_name = $1::text AND client_addr = pg_catalog.inet_client_addr()
 ORDER BY pid)";

// In the extended protocol, Bind and Execute reset query_start, but not xact_start.
constexpr const char* busy_sessions_query = R"(
SELECT s.pid FROM pg_catalog.set_config('role', 'none', true) AS login,
       LATERAL (SELECT * FROM pg_catalog.pg_stat_activity WHERE login IS NOT NULL OFFSET 0) AS s
 WHERE (pg_catalog.starts_with(application_name, $1::text)
        OR application_name = 'Supavisor - ' || $1::text)
   AND state = 'active' AND least(xact_start, query_start) < pg_catalog.now() - $2::interval)";

}  // namespace

std::vector<pid_t> Registry::sessions_of_others(const Incarnation& ended) {
  const Result result = query(client_ports_query, {ended.tag});
  const std::set<int> open = result.rows() == 0 ? std::set<int>() : connected_local_ports();
  std::vector<pid_t> found;
  for (int row = 0; row < result.rows(); ++row) {
    if (open.contains(static_cast<int>(result.integer(row, 1))))
      found.push_back(static_cast<pid_t>(result.integer(row, 0)));
  }
  return found;
}

void Registry::spare(const IncarnationTable& table, const Incarnation& ended,
                     std::span<const pid_t> sessions) {
  if (!table.spares_sessions) return;
  call(table.name, "spare($1::text, $2::integer[])",
       {ended.tag, fmt::format("{{{}}}", fmt::join(sessions, ","))});
}

std::vector<pid_t> Registry::busy_sessions(Milliseconds longer_than) {
  const Result result =
      query(busy_sessions_query, {launch_.self.tag, fmt::format("{} ms", longer_than.count())});
  std::vector<pid_t> found;
  found.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row)
    found.push_back(static_cast<pid_t>(result.integer(row, 0)));
  return found;
}

bool Registry::may_hold_job(const IncarnationTable& table, std::span<const pid_t> busy) {
  if (!table.notes_leftovers) return !busy.empty() || has_job(table.name);
  return call(table.name, "holds($1::text, $2::integer[]) IS TRUE",
              {launch_.self.tag, fmt::format("{{{}}}", fmt::join(busy, ","))})
      .boolean(0, 0);
}

std::vector<OwnSession> Registry::own_sessions() {
  const Result result = query(own_sessions_query, {launch_.self.tag});
  const bool uses_tcp = connection_.endpoint().socket_file.empty();
  std::vector<OwnSession> found;
  found.reserve(static_cast<std::size_t>(result.rows()));
  for (int row = 0; row < result.rows(); ++row) {
    found.push_back({static_cast<pid_t>(result.integer(row, 0)),
                     Milliseconds(result.integer(row, 1)), result.boolean(row, 2),
                     uses_tcp && result.boolean(row, 3)});
  }
  return found;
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
