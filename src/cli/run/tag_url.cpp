#include "cli/run/tag_url.hpp"

#include <algorithm>
#include <cctype>

#include <fmt/format.h>

namespace ql3::cli::wrapper {

bool url_rejects_tag(std::string_view url) {
  return url.substr(0, url.find("://")).ends_with("+asyncpg");
}

std::optional<std::string> tagged_url(std::string_view url, std::string_view name) {
  const bool is_jdbc = url.starts_with("jdbc:");
  const std::string_view key = is_jdbc ? "ApplicationName=" : "application_name=";
  const std::size_t scheme_end = url.find("://");
  if (scheme_end == std::string_view::npos || url.find_first_of("= ") < scheme_end) {
    return std::nullopt;
  }
  // libpq accepts a "?" in the password.
  std::size_t host = url.find_first_of("@/", scheme_end + 3);
  if (host == std::string_view::npos || url[host] != '@') host = scheme_end;
  std::size_t separator = std::min(url.find('?', host), url.size());

  std::string tagged = fmt::format("{}?", url.substr(0, separator));
  // First, so that it cannot end up in a fragment.
  tagged += key;
  for (const char c : name) {
    const auto byte = static_cast<unsigned char>(c);
    tagged += std::isalnum(byte) != 0 ? std::string(1, c) : fmt::format("%{:02X}", byte);
  }
  while (separator < url.size()) {
    const std::size_t begin = separator + 1;
    separator = std::min(url.find('&', begin), url.size());
    const std::string_view parameter = url.substr(begin, separator - begin);
    if (!parameter.empty() && !parameter.starts_with(key)) tagged += fmt::format("&{}", parameter);
  }
  // Without this, older pgjdbc releases set the name after connecting, as a pooler would.
  if (is_jdbc && tagged.find("&assumeMinServerVersion=") == std::string::npos) {
    tagged += "&assumeMinServerVersion=13";
  }
  return tagged;
}

}  // namespace ql3::cli::wrapper
