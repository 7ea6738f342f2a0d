#include "client/base/text.hpp"

#include <cctype>
#include <memory>
#include <new>

#include <curl/curl.h>

#include "core/utf8.hpp"

namespace ql3 {

std::string clean_text(std::string_view text, std::size_t most) {
  std::string clean;
  for (std::size_t at = 0; at < text.size() && clean.size() <= most;) {
    const std::size_t size = utf8_character(text, at);
    if (size == 0) {
      clean += '?';
      ++at;
      continue;
    }
    const std::string_view character = text.substr(at, size);
    clean += is_control(character) ? " " : character;
    at += size;
  }
  return std::string(cut_text(clean, most));
}

std::string ascii_text(std::string_view text) {
  std::string ascii;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t size = utf8_character(text, at);
    ascii += size == 1 ? text[at] : '?';
    at += size == 0 ? 1 : size;
  }
  return ascii;
}

std::string url_escaped(const std::string& text) {
  const std::unique_ptr<char, decltype(&curl_free)> escaped(
      curl_easy_escape(nullptr, text.c_str(), static_cast<int>(text.size())), curl_free);
  if (!escaped) throw std::bad_alloc();
  return escaped.get();
}

std::string owner_name(std::string_view host) {
  std::string name;
  for (const char c : host.substr(0, 80)) {
    const bool is_letter = std::isalnum(static_cast<unsigned char>(c)) != 0;
    const bool is_kept = is_letter || c == '.' || c == '-' || c == '_';
    if (!name.empty() || is_letter) name += is_kept ? c : '-';
  }
  return name.empty() ? "ql3" : name;
}

}  // namespace ql3
