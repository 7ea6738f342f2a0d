#include "cli/routing/state_directory.hpp"

#include <cstdint>
#include <cstdlib>
#include <map>
#include <memory>
#include <stdexcept>

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "cli/base/command.hpp"
#include "cli/queue_db/script.hpp"
#include "cli/presets/quoting.hpp"
#include "client/input/connection_string.hpp"
#include "client/input/libpq_settings.hpp"
#include "client/input/url_parameters.hpp"

namespace ql3::cli::watch {

namespace {

std::filesystem::path default_state_base() {
  const auto variable = [](const char* name) {
    const char* const value = std::getenv(name);
    return std::filesystem::path(value == nullptr ? "" : value);
  };
  if (!variable("QL3_STATE_DIR").empty()) return variable("QL3_STATE_DIR");
  if (variable("XDG_STATE_HOME").is_absolute()) return variable("XDG_STATE_HOME") / "ql3";
  // The server cannot run as root, and so cannot enter root's home directory.
  if (geteuid() == 0 || variable("HOME").empty()) return "/var/lib/ql3";
  return variable("HOME") / ".local/state/ql3";
}

// An environment file or a unit file does not expand the tilde.
std::filesystem::path expand_home(const std::filesystem::path& path) {
  const std::string text = path.string();
  if (!text.starts_with('~')) return path;
  const char* const home = std::getenv("HOME");
  if (*path.begin() != "~" || home == nullptr || *home == '\0') {
    throw std::invalid_argument(
        fmt::format("cannot expand the state directory {}; give an absolute path", text));
  }
  return home + text.substr(1);
}

std::map<std::string, std::string> connection_values(const std::string& dsn) {
  std::map<std::string, std::string> values;
  const std::string translated = input::to_libpq_dsn(dsn);
  const input::LibpqSettings named =
      input::parse_with_libpq(translated).value_or(input::LibpqSettings{{"dbname", translated}});
  for (const input::LibpqSettings& settings : {input::libpq_defaults(), named}) {
    for (const auto& [keyword, value] : settings) {
      if (!value.empty()) values[keyword] = value;
    }
  }
  return values;
}

std::string database_identity(const std::string& dsn) {
  std::map<std::string, std::string> values = connection_values(dsn);
  if (values["dbname"].empty()) values["dbname"] = values["user"];
  // Shared poolers select the tenant by a suffix of the user name: "app.project", "app@server".
  const std::size_t suffix = values["user"].find_first_of(".@");
  const std::string tenant = suffix == std::string::npos ? "" : values["user"].substr(suffix);
  return fmt::format("{}\n{}\n{}\n{}\n{}\n{}", values["service"], values["host"],
                     values["hostaddr"], values["port"], values["dbname"], tenant);
}

// FNV-1a. Unlike std::hash, it is the same in every build.
std::uint64_t stable_name_hash(const std::string& text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : text) hash = (hash ^ static_cast<unsigned char>(byte)) * 0x100000001b3;
  return hash;
}

}  // namespace

std::filesystem::path state_directory(const std::string& base, const std::string& queue_dsn) {
  return std::filesystem::absolute(
             expand_home(base.empty() ? default_state_base() : std::filesystem::path(base))) /
         fmt::format("{:016x}", stable_name_hash(database_identity(queue_dsn)));
}

std::string login_of(const std::string& dsn) {
  std::map<std::string, std::string> values = connection_values(dsn);
  return values.contains("service") ? "" : values["user"];
}

PrivateAddress::PrivateAddress(const std::filesystem::path& state)
    : directory_(open(state.c_str(), O_PATH | O_DIRECTORY | O_CLOEXEC)) {}

bool PrivateAddress::is_listening() const {
  return directory_.open() && PQping(dsn("postgres").c_str()) == PQPING_OK;
}

std::string PrivateAddress::dsn(const std::string& role) const {
  static const std::map<std::string, std::string> neutral = {{"hostaddr", ""},
                                                             {"options", ""},
                                                             {"requirepeer", ""},
                                                             {"require_auth", ""},
                                                             {"sslrootcert", ""},
                                                             {"sslmode", "disable"},
                                                             {"gssencmode", "disable"},
                                                             {"channel_binding", "disable"},
                                                             {"sslcertmode", "disable"},
                                                             {"sslnegotiation", "postgres"},
                                                             {"target_session_attrs", "any"},
                                                             {"connect_timeout", "5"}};
  std::string text = fmt::format("host=/proc/self/fd/{}/data port=5432 dbname=postgres user={}",
                                 directory_.number(), role);
  for (const std::string& keyword : input::libpq_keywords()) {
    if (neutral.contains(keyword)) text += fmt::format(" {}='{}'", keyword, neutral.at(keyword));
  }
  return text;
}

std::string PrivateAddress::operator_dsn(const std::string& login) const {
  if (login == "ql3_watch") return dsn();
  Connection server(connection_to({dsn("postgres")}));
  query_pinned(server, fmt::format(R"(
      SELECT pg_advisory_xact_lock(hashtextextended('ql3 watch logins', 0));
      DO $$ BEGIN
        IF NOT EXISTS (SELECT FROM pg_roles WHERE rolname = {}::name) THEN
          CREATE ROLE {} LOGIN IN ROLE ql3_watch;
        END IF;
      END $$)",
                                   presets::sql_literal(login), presets::sql_identifier(login)));
  std::string escaped;
  for (const char character : login) {
    if (character == '\'' || character == '\\') escaped += '\\';
    escaped += character;
  }
  return dsn("'" + escaped + "'") + " options='-c role=ql3_watch'";
}

}  // namespace ql3::cli::watch
