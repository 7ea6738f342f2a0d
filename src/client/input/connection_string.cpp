#include "client/input/connection_string.hpp"

#include <algorithm>
#include <cctype>
#include <optional>

#include <fmt/format.h>
#include <libpq-fe.h>

#include "client/input/libpq_settings.hpp"
#include "client/input/typed_text.hpp"
#include "client/input/url_parameters.hpp"

namespace ql3::input {

namespace {

constexpr std::string_view percent_encoding_advice =
    "special characters in the user name or password need percent-encoding (% as %25, @ as %40, "
    "/ as %2F)";

// Tools such as "docker run --env-file" keep the quotes around a value.
std::string_view without_enclosing_quotes(std::string_view text) {
  if (text.starts_with("“") || text.starts_with("‘")) {
    reject_connection_string("it is enclosed in typographic quotes; remove them");
  }
  if (!text.starts_with('"') && !text.starts_with('\'')) return text;
  if (text.size() < 2 || text.back() != text.front()) {
    reject_connection_string("its opening quote has no closing quote; remove the quotes");
  }
  return trimmed(text.substr(1, text.size() - 2));
}

// In lower case. Empty if the text is not a URL.
std::string database_url_scheme(std::string_view text) {
  const std::string lower = lower_case(text.substr(0, 48));
  const std::size_t start = lower.starts_with("jdbc:") ? 5 : 0;
  const std::size_t end = lower.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789+_-", start);
  if (end != lower.npos && lower.compare(end, 3, "://") == 0) return lower.substr(0, end);
  if (start > 0) reject_connection_string("a jdbc: URL must begin with jdbc:postgresql://");
  return {};
}

UrlDialect dialect_of_scheme(const std::string& scheme) {
  if (scheme == "postgres" || scheme == "postgresql") return UrlDialect::libpq;
  const std::string database = scheme.substr(0, scheme.find('+'));
  for (const char* known :
       {"postgres", "postgresql", "jdbc:postgresql", "ecto", "postgis", "pgsql", "psql", "pg"}) {
    if (database == known) return UrlDialect::other;
  }
  reject_connection_string(
      fmt::format("the URL scheme \"{}\" is not supported; use postgresql://", scheme));
}

void check_percent_escapes(std::string_view url) {
  const auto is_hex = [url](std::size_t at) {
    return at < url.size() && std::isxdigit(static_cast<unsigned char>(url[at])) != 0;
  };
  for (std::size_t at = url.find('%'); at != url.npos; at = url.find('%', at + 1)) {
    if (!is_hex(at + 1) || !is_hex(at + 2) || url.substr(at, 3) == "%00") {
      reject_connection_string(
          fmt::format("a % does not start a valid escape; {}", percent_encoding_advice));
    }
  }
}

// With a bare '@' or '/' in the password, libpq takes part of the password for the host or port,
// and would send it to a name server. Lists are exempt, because another entry may work.
void check_url_address(LibpqSettings settings) {
  const std::string& host = settings["host"];
  if (host.find(',') != host.npos && host.find('@') >= host.find(',')) return;
  const bool is_socket = host.starts_with('/') || host.starts_with('@');
  if (!is_socket && host.find('@') != host.npos && !settings.contains("hostaddr")) {
    reject_connection_string(fmt::format("it has more than one @; {}", percent_encoding_advice));
  }
  const std::string& database = settings["dbname"];
  if (database.find('/', database.find('@')) != database.npos) {
    reject_connection_string(fmt::format("its path has an @; {}", percent_encoding_advice));
  }
  if (settings["port"].find_first_not_of("0123456789,+ ") != std::string::npos) {
    reject_connection_string(fmt::format("the port is not a number; {}", percent_encoding_advice));
  }
}

// In libpq the last setting wins, so "sslmode=verify-full&ssl=true" would verify nothing.
bool loses_protection(std::string_view url, const std::string& effective_mode) {
  const auto asks_for = [url](std::string_view mode) {
    return url.find(fmt::format("?sslmode={}", mode)) != url.npos ||
           url.find(fmt::format("&sslmode={}", mode)) != url.npos;
  };
  if (effective_mode == "verify-full") return false;
  const bool is_optional = effective_mode != "require" && effective_mode != "verify-ca";
  if (is_optional &&
      (asks_for("require") || url.contains("?ssl=true") || url.contains("&ssl=true")))
    return true;
  return asks_for("verify-full") || (asks_for("verify-ca") && effective_mode != "verify-ca");
}

std::string translate_database_url(std::string_view url, const std::string& scheme,
                                   UnknownParameters unknown) {
  const UrlDialect dialect = dialect_of_scheme(scheme);
  if (const auto settings = parse_with_libpq(std::string(url))) {
    check_url_address(*settings);
    const auto mode = settings->find("sslmode");
    if (mode == settings->end() ||
        (is_libpq_sslmode(mode->second) && !loses_protection(url, mode->second))) {
      return std::string(url);
    }
  }
  check_percent_escapes(url);
  const std::string_view rest = url.substr(scheme.size() + 3);
  // As in libpq, a '?' before the '@' belongs to the password.
  const std::size_t at_sign = rest.substr(0, rest.find('/')).find('@');
  const std::size_t question_mark = rest.find('?', at_sign == rest.npos ? 0 : at_sign);
  std::string translated = fmt::format("postgresql://{}", rest.substr(0, question_mark));
  if (question_mark != rest.npos) {
    const std::string query = translate_url_query(rest.substr(question_mark + 1), dialect, unknown);
    if (!query.empty()) translated += "?" + query;
  }
  const auto settings = parse_with_libpq(translated);
  if (!settings) {
    reject_connection_string(fmt::format(
        "the host is malformed; write an IPv6 address as [::1]; {}", percent_encoding_advice));
  }
  check_url_address(*settings);
  return translated;
}

// Returns the text after the first value of a keyword=value string.
std::string_view skip_conninfo_value(std::string_view text) {
  const bool is_quoted = text.starts_with('\'');
  for (std::size_t at = is_quoted ? 1 : 0; at < text.size(); ++at) {
    const auto c = static_cast<unsigned char>(text[at]);
    if (is_quoted ? c == '\'' : std::isspace(c) != 0) return text.substr(at + 1);
    if (c == '\\') ++at;
  }
  if (is_quoted) reject_connection_string("a quoted value has no closing quote");
  return {};
}

// The keyword=value string without the sslnegotiation that this libpq does not know.
std::string without_sslnegotiation(std::string_view text) {
  if (is_libpq_keyword("sslnegotiation")) return std::string(text);
  std::string kept;
  std::optional<std::string_view> dropped;
  for (std::size_t equals = text.find('='); equals != text.npos; equals = text.find('=')) {
    const std::size_t start = std::min(text.find_first_not_of(" \t\r\n", equals + 1), text.size());
    const std::size_t end = text.size() - skip_conninfo_value(text.substr(start)).size();
    if (trimmed(text.substr(0, equals)) == "sslnegotiation") {
      dropped = trimmed(text.substr(start, end - start));
    } else {
      kept += text.substr(0, end);
    }
    text.remove_prefix(end);
  }
  kept += text;
  if (dropped && parse_with_libpq(kept)) {
    check_dropped_sslnegotiation(without_enclosing_quotes(*dropped), kept);
  }
  return kept;
}

// Finds out why libpq rejected a string that is not a URL.
[[noreturn]] void reject_conninfo(std::string_view text) {
  if (text.starts_with('$')) reject_connection_string("it begins with an unexpanded $ variable");
  const std::string_view first_word = text.substr(0, text.find(' '));
  if (first_word.find(';') != text.npos && !is_libpq_keyword(text.substr(0, text.find('=')))) {
    reject_connection_string("separate libpq's keyword=value pairs with spaces, not semicolons");
  }
  bool follows_password = false;
  for (std::size_t equals = text.find('='); equals != text.npos; equals = text.find('=')) {
    const std::string_view name = trimmed(text.substr(0, equals));
    const std::string_view rest = trimmed(text.substr(equals + 1));
    // Not a pair: a URL without its scheme, or a base64 secret with its padding.
    if (name.find_first_of(":/@ ") != name.npos || rest.empty() || rest.starts_with('=')) break;
    if (!is_libpq_keyword(name)) reject_unknown_parameter(name, follows_password);
    follows_password = follows_password || name.ends_with("password");
    text = skip_conninfo_value(rest);
  }
  reject_connection_string(
      "expected a postgresql:// URL or keyword=value pairs, with single quotes around a value "
      "that contains spaces");
}

}  // namespace

std::string to_libpq_dsn(std::string_view typed, UnknownParameters unknown) {
  if (typed.size() > 65'536) reject_connection_string("it exceeds 64 KiB");
  if (typed.find('\0') != typed.npos) reject_connection_string("it contains a NUL character");
  const std::string_view text = without_enclosing_quotes(trimmed(typed));
  if (const std::string scheme = database_url_scheme(text); !scheme.empty()) {
    return translate_database_url(text, scheme, unknown);
  }
  // Untrimmed first: the last value may end with an escaped space.
  if (parse_with_libpq(std::string(typed))) return std::string(typed);
  // An empty result would silently select libpq's default database.
  if (text.empty()) reject_connection_string("it has only quotes or invisible characters");
  std::string conninfo =
      text.find("sslnegotiation") == text.npos ? std::string(text) : without_sslnegotiation(text);
  if (!parse_with_libpq(conninfo)) reject_conninfo(conninfo);
  return conninfo;
}

}  // namespace ql3::input
