#include "cli/base/public_dsn.hpp"

#include <algorithm>
#include <array>
#include <memory>
#include <optional>
#include <sstream>
#include <string_view>
#include <vector>

#include <fmt/ranges.h>
#include <libpq-fe.h>

#include "client/base/text.hpp"
#include "client/input/connection_string.hpp"
#include "client/input/libpq_settings.hpp"
#include "client/input/secrets.hpp"
#include "client/input/typed_text.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

using DsnSettings = input::LibpqSettings;

// Values do not count: a database may be named keycloak.
bool has_parameter_named_like(std::string_view dsn, std::string_view part) {
  constexpr std::size_t none = std::string_view::npos;
  for (std::size_t at = dsn.find(part); at != none; at = dsn.find(part, at + 1)) {
    const std::size_t name_end = dsn.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789_", at);
    const std::size_t next = dsn.find_first_not_of(" \t\n\v\f\r", name_end);
    if (next != none && dsn[next] == '=') return true;
  }
  return false;
}

bool has_secret_parameter(std::string_view text) {
  const std::string lower = input::lower_case(text);
  const auto parts = {"pass", "pwd", "secret", "key", "token", "options"};
  return std::ranges::any_of(
      parts, [&](const char* part) { return has_parameter_named_like(lower, part); });
}

bool dsn_may_hold_secret(const std::string& dsn) {
  // A URL can encode any name.
  if (has_secret_parameter(dsn) || dsn.contains('%')) return true;
  const std::size_t at = dsn.rfind('@');
  return at != std::string::npos && dsn.find(':', dsn.find(':') + 1) < at;
}

// libpq adds the service file and the environment only for a connection. It rejects this one's
// sslmode before any lookup or I/O.
DsnSettings effective_address(const std::string& dsn) {
  const std::array<const char*, 4> names = {"dbname", "sslmode", "password", nullptr};
  const std::array<const char*, 4> values = {dsn.c_str(), "none", "none", nullptr};
  const std::unique_ptr<PGconn, decltype(&PQfinish)> rejected(
      PQconnectStartParams(names.data(), values.data(), 1), PQfinish);
  DsnSettings all = input::libpq_settings_of(rejected.get());
  DsnSettings address;
  for (const char* const name : {"host", "hostaddr", "port", "user", "dbname"}) {
    if (!all[name].empty()) address[name] = all[name];
  }
  return address;
}

// An application's own setting may be a credential. These select a role, a schema or, at a shared
// proxy, the server.
std::string public_options(const std::string& options) {
  const auto names = {"role", "search_path", "endpoint", "project", "reference", "cluster"};
  std::vector<std::string> kept;
  std::istringstream words(options);
  for (std::string word; words >> word;) {
    for (std::string next; (word == "-c" || word.ends_with('\\')) && words >> next;)
      word.append(" ").append(next);
    const std::string_view setting =
        input::trimmed(std::string_view(word).substr(word.size() > 2 && word[0] == '-' ? 2 : 0));
    if (std::ranges::count(names, setting.substr(0, setting.find('='))) > 0) kept.push_back(word);
  }
  return fmt::to_string(fmt::join(kept, " "));
}

// Nothing if a typing mistake may have moved a secret into another value.
std::optional<DsnSettings> public_settings(const std::string& dsn) {
  DsnSettings kept;
  for (const auto& [name, value] : input::parse_with_libpq(dsn).value_or(DsnSettings())) {
    if (name == "options") {
      if (!public_options(value).empty()) kept[name] = public_options(value);
    } else if (name == "passfile" || name == "sslkey" || !has_secret_parameter(name + "=")) {
      if (has_secret_parameter(value)) return std::nullopt;
      kept[name] = value;
    }
  }
  // libpq reads postgres://app:12/secret@db as the database "secret@db" on port 12.
  const std::size_t scheme_end = dsn.find("://");
  if (scheme_end != std::string::npos && !kept.contains("user") &&
      dsn.find('@', scheme_end) != std::string::npos && kept.contains("port"))
    return std::nullopt;
  return kept;
}

std::optional<std::string> translated_dsn(const std::string& typed) {
  try {
    return input::to_libpq_dsn(typed, input::UnknownParameters::ignore);
  } catch (const StoreError&) {
    return std::nullopt;
  }
}

// A socket, an IPv6 address and a list of hosts become parameters.
std::string url_of_settings(DsnSettings settings) {
  std::string url = "postgresql://";
  const auto move_to_url = [&](const char* before, const char* name, const char* after) {
    const auto found = settings.find(name);
    if (found == settings.end() || found->second.empty() ||
        url_escaped(found->second) != found->second)
      return false;
    url += before + found->second + after;
    settings.erase(found);
    return true;
  };
  move_to_url("", "user", "@");
  if (move_to_url("", "host", "")) move_to_url(":", "port", "");
  move_to_url("/", "dbname", "");
  char separator = '?';
  for (const auto& [name, value] : settings) {
    url += fmt::format("{}{}={}", separator, name, url_escaped(value));
    separator = '&';
  }
  return url;
}

}  // namespace

std::string public_dsn(const std::string& dsn) {
  if (dsn.empty()) return url_of_settings(effective_address(dsn));
  if (!dsn_may_hold_secret(dsn) && input::trimmed(dsn) == dsn) return dsn;
  const std::optional<std::string> translated = translated_dsn(dsn);
  const auto settings = translated ? public_settings(*translated) : std::nullopt;
  return settings ? url_of_settings(*settings) : "URL";
}

std::string place_of_dsn(const std::string& dsn) {
  const std::optional<std::string> translated = translated_dsn(dsn);
  if (!translated || !public_settings(*translated)) return "the database of that URL";
  DsnSettings address = effective_address(*translated);
  std::string host = address[address.contains("host") ? "host" : "hostaddr"];
  if (host.empty()) host = "the local socket";
  const std::string& user = address["user"];
  // At a shared pooler, such as Supabase's, only the login tells staging from production.
  const bool has_tenant = user.find_first_of(".@") != std::string::npos;
  return input::redact_secrets(fmt::format(R"(database "{}" on {} port {}{})", address["dbname"],
                                           host, address["port"],
                                           has_tenant ? fmt::format(R"( as "{}")", user) : ""));
}

}  // namespace ql3::cli
