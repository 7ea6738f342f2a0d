#include "client/database/libpq_connect.hpp"

#include <algorithm>
#include <cstdlib>
#include <vector>

#include <fmt/format.h>

#include "client/database/abandoned_statement.hpp"
#include "client/database/login_observer.hpp"
#include "client/database/server_certificate.hpp"
#include "client/database/system_roots.hpp"
#include "client/input/libpq_settings.hpp"
#include "client/input/url_parameters.hpp"
#include "client/store_error.hpp"
#include "client/database/failure_words.hpp"

namespace ql3 {

namespace {

constexpr std::string_view expired = "the server's certificate has expired";

// libpq gives no SQLSTATE for a connection that was never made, and its message names hosts and
// users. The phrases here are ours; the words looked for are those of the C locale. The first entry
// that fits counts.
StoreError why_unreachable(std::string_view message) {
  struct Known {
    std::string_view word;
    StoreCode code;
    std::string_view phrase;
    std::string_view cause = {};
  };
  using enum StoreCode;
  static constexpr std::string_view bad_string = "the connection string is not valid";
  static constexpr Known known[] = {
      // With several hosts, a full primary matters more than the standby that was tried before it.
      {"too many", exhausted, "the server has too many connections"},
      {"remaining connection slots", exhausted, "the server has too many connections"},
      {"session is read-only", read_only, "no server is writable"},
      {"in hot standby mode", read_only, "no server is writable"},
      {"GSSAPI support is not compiled in", invalid,
       "gssencmode requires GSSAPI, which this build of ql3 lacks; build ql3 from source"},
      {"GSSAPI authentication not supported", unreachable,
       "the server requires GSSAPI, which this build of ql3 lacks; build ql3 from source"},
      {"may not be used with sslrootcert=system", invalid,
       "the connection string is not valid: sslrootcert=system requires sslmode=verify-full"},
      {"may not be used with sslnegotiation=direct", invalid,
       "the connection string is not valid: sslnegotiation=direct requires sslmode=require or "
       "stronger"},
      {"authentication failed", unreachable, "authentication failed", failure_word::credentials},
      {"no password supplied", unreachable, "a password is needed", failure_word::credentials},
      {"pg_hba.conf", unreachable, "the server's pg_hba.conf refuses this connection",
       failure_word::host_rule},
      {"starting up", shutting_down, "the server is starting up"},
      {"shutting down", shutting_down, "the server is shutting down"},
      {"does not match host name", unreachable, "the server's certificate is for another host name",
       failure_word::certificate},
      {"does not support SSL", unreachable,
       "the server does not support TLS, which sslmode requires"},
      {"root certificate file", unreachable,
       "no root certificate to check the server's certificate", failure_word::certificate},
      {"certificate has expired", unreachable, expired, failure_word::certificate},
      {"certificate verify failed", unreachable,
       "the server's certificate is not signed by a trusted authority", failure_word::certificate},
      {"timeout expired", unreachable, "connecting took too long", failure_word::timeout},
      {"could not translate host name", unreachable, "the host name is not known"},
      {"refused", unreachable, "the connection was refused"},
      {"No such file", unreachable, "there is no server at this socket"},
      {"invalid integer value", invalid, bad_string},
      {"invalid port number", invalid, bad_string},
      {"could not match", invalid,
       "the connection string is not valid: its lists of hosts and ports differ in length"},
      {"MULE_INTERNAL", unreachable, "the database encoding MULE_INTERNAL is not supported"},
      {"definition of service", invalid, "the service is not defined"},
      {"service file", invalid, "the service file cannot be used"},
      {"SSL", unreachable, "could not establish a TLS connection"},
      {"certificate", unreachable, "could not establish a TLS connection"},
      {"role \"", unreachable, "the role does not exist or may not log in",
       failure_word::credentials},
      {"database \"", unreachable, "the database does not exist or does not accept connections"},
  };
  for (const std::string& keyword : input::libpq_keywords()) {
    if (message.starts_with("invalid " + keyword + " ") ||
        message.starts_with("invalid \"" + keyword + "\"") ||
        message.contains("for connection option \"" + keyword + "\"")) {
      return {invalid, fmt::format("{}: check the value of {}", bad_string, keyword)};
    }
  }
  // What libpq refuses before it connects to any server begins with this word.
  if (message.substr(0, 8) == "invalid ") return {invalid, bad_string};
  for (const Known& entry : known) {
    if (message.contains(entry.word)) return {entry.code, entry.phrase, entry.cause};
  }
  return {unreachable, "the database cannot be reached"};
}

bool names_option(const std::string& dsn, std::string_view option) {
  const std::optional<input::LibpqSettings> parsed = input::parse_with_libpq(dsn);
  return parsed && parsed->contains(option);
}

// A service file's own setting would be overruled by an explicit parameter, so a service gets none.
bool may_set(const std::string& dsn, std::string_view option, const char* variable) {
  if (variable != nullptr && std::getenv(variable) != nullptr) return false;
  return std::getenv("PGSERVICE") == nullptr && !names_option(dsn, "service") &&
         !names_option(dsn, option);
}

}  // namespace

LibpqConnection open_libpq(ConnectionOptions& options, Clock::Length limit,
                           const char* client_encoding, bool needs_writes) {
  std::vector<const char*> names, values;
  const auto set = [&](const char* name, const char* value) {
    names.push_back(name);
    values.push_back(value);
  };
  // The order matters: the dsn overrules what comes before dbname.
  set("keepalives_idle", "30");
  set("keepalives_interval", "10");
  set("keepalives_count", "3");
  set("tcp_user_timeout", "30000");
  set("fallback_application_name", options.application_name.c_str());
  // For each host; libpq takes less than 2 for 2.
  const std::string patience = std::to_string(
      std::clamp<std::int64_t>(std::chrono::ceil<std::chrono::seconds>(limit).count(), 2, 5));
  if (may_set(options.dsn, "connect_timeout", "PGCONNECT_TIMEOUT")) {
    set("connect_timeout", patience.c_str());
  }
  set("dbname", options.dsn.c_str());
  // After it, what is not the user's choice.
  if (needs_writes) set("target_session_attrs", "read-write");
  set("client_encoding", client_encoding);
  const std::optional<std::string> system_roots = system_roots_file(options.dsn);
  if (system_roots) {
    set("sslrootcert", system_roots->c_str());
    set("sslmode", "verify-full");
  }
  set(nullptr, nullptr);

  LibpqConnection link(PQconnectdbParams(names.data(), values.data(), 1), PQfinish);
  if (!link) throw std::bad_alloc();
  if (PQstatus(link.get()) != CONNECTION_OK) {
    const std::string_view message = PQerrorMessage(link.get());
    // libpq gives the reason only for sslrootcert=system, and only from version 16 on.
    if (message.contains("certificate verify failed\n") && certificate_has_expired(names, values)) {
      throw StoreError(StoreCode::unreachable, expired, failure_word::certificate);
    }
    report_login(options.dsn, is_login_rejection(why_unreachable(message)));
    throw why_unreachable(message);
  }
  report_login(options.dsn, false);
  PQsetnonblocking(link.get(), 1);
  PQsetNoticeReceiver(
      link.get(),
      [](void* self, const PGresult* notice) noexcept {
        const auto& tell = static_cast<ConnectionOptions*>(self)->on_notice;
        const char* state = PQresultErrorField(notice, PG_DIAG_SQLSTATE);
        const char* message = PQresultErrorField(notice, PG_DIAG_MESSAGE_PRIMARY);
        const char* severity = PQresultErrorField(notice, PG_DIAG_SEVERITY_NONLOCALIZED);
        if (!tell || state == nullptr || message == nullptr) return;
        // A role's client_min_messages may ask for what only a developer of the server reads.
        if (severity != nullptr && severity[0] == 'D') return;
        const char* function = PQresultErrorField(notice, PG_DIAG_SOURCE_FUNCTION);
        if (function != nullptr && std::string_view(function) == "SyncRepWaitForLSN") {
          message = standby_wait_ended;
        }
        try {
          tell(state, message);
        } catch (...) {
          // A listener that fails costs its message, never the statement.
        }
      },
      &options);
  return link;
}

bool may_be_on_former_primary(PGconn* connection) {
  // Servers report this from version 14 on.
  const char* const read_only = PQparameterStatus(connection, "default_transaction_read_only");
  if (read_only != nullptr && std::string_view(read_only) == "off") return false;
  return input::libpq_settings_of(connection)["target_session_attrs"] == "primary";
}

bool lists_several_hosts(PGconn* connection) {
  input::LibpqSettings settings = input::libpq_settings_of(connection);
  return (settings["host"] + settings["hostaddr"]).contains(',');
}

LibpqConnection open_preferring_writes(ConnectionOptions& options, Clock::Length limit,
                                       const char* client_encoding, bool has_several_hosts) {
  try {
    return open_libpq(options, limit, client_encoding, true);
  } catch (const StoreError& error) {
    if (error.code() != StoreCode::read_only) throw;
  }
  // The jobs are on the host that took over, so this server's old rows must not pass a check.
  if (has_several_hosts) {
    throw StoreError(StoreCode::read_only,
                     "no host is writable, and the one that answers may be a former primary",
                     failure_word::former_primary);
  }
  return open_libpq(options, limit, client_encoding, false);
}

}  // namespace ql3
