#include "cli/run/tag_url.hpp"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <utility>

#include <fmt/format.h>

#include "cli/run/tag_dotnet.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::cli::wrapper {

namespace {

// docs/2-deploy/drivers.md has the same lines.
constexpr std::string_view sqlalchemy_remedy =
    "SQLAlchemy with asyncpg needs "
    R"(connect_args={"server_settings": {"application_name": os.environ.get("PGAPPNAME", "")}})";
constexpr std::string_view ecto_remedy =
    R"(Ecto needs parameters: [application_name: System.get_env("PGAPPNAME", "")])"
    " in config/runtime.exs";
constexpr std::string_view jdbc_remedy =
    "pass --tag-url; a JDBC DataSource without a URL needs "
    R"(setApplicationName(System.getenv("PGAPPNAME")) and setAssumeMinServerVersion("13"))";
constexpr std::string_view dbos_remedy =
    R"(DBOS needs "db_engine_kwargs": )"
    R"({"connect_args": {"application_name": os.environ.get("PGAPPNAME", "")}})";

// In lower case, with the prefixes of JDBC, as in "jdbc:p6spy:postgresql". Empty if there is none.
std::string scheme_of_worker_url(std::string_view url) {
  const std::string lower = input::lower_case(url);
  if (lower.starts_with("jdbc:postgresql:")) return "jdbc:postgresql";  // "//" is optional
  const std::size_t end = lower.find("://");
  const bool is_url = end != std::string::npos &&
                      lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+-._:") > end;
  return is_url ? lower.substr(0, end) : "";
}

// SQLAlchemy passes a URL's parameters to asyncpg as keyword arguments, and this one is a
// TypeError. Ecto ignores the parameter, and its older releases reject it.
std::string_view remedy_in_code(std::string_view scheme) {
  if (scheme.ends_with("+asyncpg")) return sqlalchemy_remedy;
  return scheme == "ecto" ? ecto_remedy : "";
}

// Frameworks have many spellings, such as postgis, pgsql and postgresql+psycopg. node-postgres
// uses "socket".
bool names_postgresql(std::string_view scheme) {
  if (scheme.contains(':')) return false;
  scheme = scheme.substr(0, scheme.find('+'));
  constexpr std::array parts = {"postg", "pg", "psql", "timescale", "socket"};
  return std::ranges::any_of(parts, [scheme](const char* part) { return scheme.contains(part); });
}

// The position of the query, or the URL's length. libpq and SQLAlchemy accept a "?" in the
// password, so drivers disagree about "postgres://a?b=c@d", and nothing is returned.
std::optional<std::size_t> query_position(std::string_view url) {
  const std::size_t mark = std::min(url.find('?'), url.size());
  const std::size_t at_sign = url.find('@');
  if (at_sign == std::string_view::npos || at_sign < mark) return mark;
  if (url.find('=', mark) > at_sign) return std::min(url.find('?', at_sign), url.size());
  if (url.find('/', url.find("://") + 3) < mark) return mark;
  return std::nullopt;
}

std::string with_name_parameter(std::string_view url, std::size_t separator, std::string_view key,
                                std::string_view name) {
  // First, so that it cannot end up in a fragment.
  std::string tagged = fmt::format("{}?{}", url.substr(0, separator), key);
  // A query may contain a colon, and Alembic takes the percent sign of "%3A" for an interpolation.
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    tagged +=
        std::isalnum(byte) != 0 || c == ':' ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  while (separator < url.size()) {
    const std::size_t begin = separator + 1;
    separator = std::min(url.find('&', begin), url.size());
    const std::string_view parameter = url.substr(begin, separator - begin);
    if (!parameter.empty() && !parameter.starts_with(key)) tagged += fmt::format("&{}", parameter);
  }
  return tagged;
}

std::string tagged_jdbc_url(std::string_view url, std::string_view name) {
  const std::size_t query = std::min(url.find('?'), url.size());
  std::string tagged = with_name_parameter(url, query, "ApplicationName=", name);
  // Without this, pgjdbc sets the name after connecting, as a pooler would.
  if (!tagged.contains("&assumeMinServerVersion=")) {
    tagged += "&assumeMinServerVersion=13";
  }
  return tagged;
}

}  // namespace

TaggedUrl tagged_url(std::string_view url, std::string_view name) {
  // A secret that was read from a file often ends with a newline, which the application removes.
  const std::string_view text = url.substr(0, url.find_last_not_of("\r\n") + 1);
  const std::string_view line_end = url.substr(text.size());

  const std::string scheme = scheme_of_worker_url(text);
  if (scheme.empty()) {
    if (auto tagged = tagged_dotnet_string(text, name)) return {std::move(*tagged), {}};
    return {{}, "is not a URL or a .NET connection string"};
  }
  if (const std::string_view remedy = remedy_in_code(scheme); !remedy.empty()) {
    return {{}, fmt::format("is unchanged, because {}", remedy)};
  }
  if (scheme.starts_with("jdbc") && scheme.contains(":postgresql")) {
    return {tagged_jdbc_url(text, name).append(line_end), {}};
  }
  if (!names_postgresql(scheme)) return {{}, "is not a URL of a known PostgreSQL driver"};
  const auto query = query_position(text);
  if (!query) return {{}, "is ambiguous: write ? in a password as %3F, and @ as %40"};
  return {with_name_parameter(text, *query, "application_name=", name).append(line_end), {}};
}

std::string tag_remedy(std::string_view session_name, std::string_view url) {
  std::string_view remedy = remedy_in_code(scheme_of_worker_url(url));
  if (session_name.starts_with("dbos_transact")) remedy = dbos_remedy;
  if (session_name.starts_with("PostgreSQL JDBC Driver")) remedy = jdbc_remedy;
  if (!remedy.empty()) return std::string(remedy);
  if (session_name.starts_with("Supavisor")) {
    return "Supavisor replaces the name; put QL3_WORKER in the worker's own name, and run ql3 "
           "setup with "
           "--no-trigger or --worker";
  }
  // The application may add "+asyncpg" to a plain URL, and would then crash with --tag-url.
  return fmt::format(
      "{}if its driver ignores PGAPPNAME, pass --tag-url, but {} instead; if a pooler replaces the "
      "name, use QL3_WORKER with --no-trigger or --worker (docs/2-deploy/drivers.md)",
      session_name.empty() ? "" : "if the application sets its own application_name, remove that; ",
      sqlalchemy_remedy);
}

}  // namespace ql3::cli::wrapper
