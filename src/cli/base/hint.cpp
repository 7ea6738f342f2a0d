#include "cli/base/hint.hpp"

#include <algorithm>
#include <cctype>
#include <sstream>
#include <string_view>
#include <utility>

#include <fmt/format.h>

#include "cli/base/log.hpp"
#include "cli/base/remedy.hpp"
#include "client/database/failure_words.hpp"

namespace ql3::cli {

namespace {

Invocation invoked;

// A refused view is named without its schema. QL3_VIEWS has those of the extension, made from its
// script: ",backlog,claims,…,".
bool names_a_view(const std::string& message) {
  const auto is_of_name = [](char letter) {
    return std::isalnum(static_cast<unsigned char>(letter)) != 0 || letter == '_';
  };
  for (auto word = message.begin(); word != message.end();) {
    word = std::find_if(word, message.end(), is_of_name);
    const auto end = std::find_if_not(word, message.end(), is_of_name);
    const std::string name = "," + std::string(word, end) + ",";
    if (word != end && std::string_view(QL3_VIEWS).find(name) != std::string_view::npos)
      return true;
    word = end;
  }
  return false;
}

// The server's words may be translated, the names in them are not.
// A library that could not be loaded is named too, and no grant helps.
bool names_ql3(const std::string& message) {
  return message.find("ql3") != std::string::npos && message.find("ql3.so") == std::string::npos;
}

std::string hint_for_connection(const StoreError& error) {
  const std::string& setting = invoked.database_setting;
  if (error.word() == failure_word::certificate) {
    return "openssl s_client -starttls postgres -connect HOST:PORT shows the certificate; in "
           "--dsn, sslrootcert names the CA file, and sslmode sets what is verified.";
  }
  if (setting.empty()) {
    return "Specify the database with --dsn or QL3_DSN, as in 'postgres://user@host/database'. "
           "Otherwise PGHOST, PGDATABASE, PGUSER and PGSERVICE apply.";
  }
  if (error.word() == failure_word::credentials)
    return fmt::format("Check the user name and the password in {}.", setting);
  if (error.word() == failure_word::host_rule)
    return fmt::format("Allow this host and role on the server, or check sslmode in {}.", setting);
  return fmt::format(
      "Check the host, port and database name in {}, and that the server is running.", setting);
}

bool invocation_needs_extension() {
  return invoked.is_dispatch || needs_extension(invoked.command);
}

std::string hint_for_missing_extension() {
  // After an incomplete restore, a supervisor may be the first program to miss the extension.
  const std::string restore_warning =
      " If this database was restored from a dump that contained ql3, repeat the restore instead: "
      "a new extension has no record of earlier dispatches, so they could run again.";
  const std::string creation =
      "As a superuser, run: CREATE EXTENSION ql3; If the database has a publication FOR ALL "
      "TABLES, run that on each subscriber first.";
  if (invoked.is_dispatch) {
    return "Dispatch needs the extension, here or in another database that --dsn names. " +
           creation + restore_warning;
  }
  if (invocation_needs_extension()) {
    return "Run \"ql3 setup\" to recover jobs without the extension. This command needs it. " +
           creation + (invoked.command == "attach" ? "" : restore_warning);
  }
  return fmt::format(
      "Run \"ql3 setup\" first, with the same URL. If you have done that, check that {} names the "
      "queue's database.",
      invoked.database_setting.empty() ? "QL3_DSN" : invoked.database_setting);
}

std::string plain_cause(const StoreError& error) {
  if (lacks_extension(error)) {
    return invocation_needs_extension() ? "this database does not have the extension ql3"
                                        : "ql3 is not set up in this database";
  }
  if (!error.server().message.empty()) return with_database_in_use(error.server().message);
  std::string cause = error.what();
  const std::string code = fmt::format("{}: ", to_text(error.code()));
  if (const std::size_t at = cause.find(code); at != std::string::npos)
    cause.erase(at, code.size());
  return error.code() == StoreCode::unreachable ? "cannot connect to the database: " + cause
                                                : cause;
}

}  // namespace

void set_invocation(Invocation invocation) { invoked = std::move(invocation); }

void log_failure(const StoreError& error, bool quotes_server) {
  if (log::is_on_terminal()) {
    log::error("{}", plain_cause(error));
    log::explain("detail", error.server().detail);
    std::istringstream hints(hint_for(error));
    for (std::string hint; std::getline(hints, hint);) log::explain("hint", hint);
    return;
  }
  log::error("{}", error.what());
  if (quotes_server) {
    log::explain("server", with_database_in_use(error.server().message));
    log::explain("detail", error.server().detail);
  }
  log::explain("hint", hint_for(error));
}

bool lacks_extension(const StoreError& error) {
  const ServerText& server = error.server();
  if (error.code() != StoreCode::not_ready || !server.hint.empty()) return false;
  return (error.sqlstate() == "3F000" && names_ql3(server.message)) ||
         (error.sqlstate() == "42P01" && server.message.find("\"ql3.") != std::string::npos);
}

std::string hint_for(const StoreError& error) {
  const ServerText& server = error.server();
  if (!server.hint.empty()) return server.hint;
  switch (error.code()) {
    case StoreCode::unreachable: return hint_for_connection(error);
    case StoreCode::invalid:
      if (!error.sqlstate().empty()) break;
      return fmt::format(
          "{} takes 'name=value name=value …' or 'postgresql://user@host/database'; check PGPORT "
          "and the other variables of libpq as well.",
          invoked.database_setting.empty() ? "--dsn" : invoked.database_setting);
    case StoreCode::not_ready:
      if (lacks_extension(error)) return hint_for_missing_extension();
      if (error.sqlstate() == "3F000" || error.sqlstate() == "42P01")
        return "If it is in another database, specify that with --dsn or QL3_DSN.";
      break;
    case StoreCode::denied:
      if (error.sqlstate() != "42501") break;
      // What release and park look up is granted to observers.
      if (server.message.find("ql3_observe_one") != std::string::npos) {
        return "give --version, or grant observer, which shows the dispatches of every application";
      }
      if (names_a_view(server.message)) {
        return "The views require the profile observer or operator, which the owner of the "
               "extension "
               "grants: SELECT ql3.ql3_grant(role, 'observer'). It shows the dispatches of every "
               "application.";
      }
      if (names_ql3(server.message)) {
        return "The owner of the extension can grant a profile: SELECT ql3.ql3_grant(role, "
               "profile). Supervisors and callers need runtime, reports need observer, and changes "
               "by hand need operator. The last two show the dispatches of every application.";
      }
      break;
    default: break;
  }
  return {};
}

bool needs_extension(std::string_view command) {
  return command == "attach" || command == "bench" || command == "import" || command == "prune" ||
         command == "supervise" || command == "verify";
}

}  // namespace ql3::cli
