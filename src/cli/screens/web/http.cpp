#include "cli/screens/web/http.hpp"

#include <algorithm>
#include <utility>

#include <civetweb.h>

namespace ql3::cli::web {

Fields::Fields(std::string_view encoded) {
  while (!encoded.empty()) {
    const std::string_view field = encoded.substr(0, encoded.find('&'));
    encoded.remove_prefix(std::min(encoded.size(), field.size() + 1));
    const std::size_t equals = field.find('=');
    if (equals == std::string_view::npos || equals + 1 == field.size()) continue;
    values_[percent_decode(field.substr(0, equals))].push_back(
        percent_decode(field.substr(equals + 1)));
  }
}

std::vector<std::string> Fields::all(const std::string& name) const {
  return values_.contains(name) ? values_.at(name) : std::vector<std::string>();
}

std::optional<std::string> Fields::find(const std::string& name) const {
  if (!values_.contains(name)) return std::nullopt;
  return values_.at(name).front();
}

std::string Fields::require(const std::string& name) const {
  if (!values_.contains(name)) throw HttpError(400, "The field \"" + name + "\" is required.");
  return values_.at(name).front();
}

std::string percent_encode(const std::string& text) {
  std::string encoded(3 * text.size() + 2, '\0');
  encoded.resize(
      static_cast<std::size_t>(mg_url_encode(text.c_str(), encoded.data(), encoded.size())));
  return encoded;
}

std::string percent_decode(std::string_view text) {
  std::string decoded(text.size() + 1, '\0');
  const int size = static_cast<int>(text.size());
  decoded.resize(
      static_cast<std::size_t>(mg_url_decode(text.data(), size, decoded.data(), size + 1, 1)));
  if (decoded.contains('\0')) throw HttpError(400, "A field contains a NUL byte.");
  return decoded;
}

std::string link_to(std::string path, const QueryFields& fields) {
  char separator = '?';
  for (const auto& [name, value] : fields) {
    if (!value.empty()) path += std::exchange(separator, '&') + name + "=" + percent_encode(value);
  }
  return "." + path;
}

Response redirect_to(const std::string& link) { return {303, {}, "Location: " + link + "\r\n"}; }

}  // namespace ql3::cli::web
