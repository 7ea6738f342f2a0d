#include "client/input/transcoder.hpp"

#include <algorithm>
#include <charconv>
#include <map>
#include <mutex>
#include <utility>

#include <fmt/format.h>
#include <libpq-fe.h>

#include "client/store_error.hpp"
#include "core/utf8.hpp"

namespace ql3::input {

namespace {

constexpr char unconvertible_marker = '\xFF';

std::string character_to_hex(std::string_view bytes) {
  std::string hex;
  for (const char byte : bytes) hex += fmt::format("{:02x}", static_cast<unsigned char>(byte));
  return hex;
}

// Rejects ASCII: no other character may turn into a quote or a backslash.
std::optional<std::string> character_from_hex(std::string_view hex) {
  if (hex.empty() || hex.size() % 2 != 0) return std::nullopt;
  std::string bytes;
  for (; !hex.empty(); hex.remove_prefix(2)) {
    unsigned value = 0;
    std::from_chars(hex.data(), hex.data() + 2, value, 16);
    if (value < 0x80U) return std::nullopt;
    bytes += static_cast<char>(value);
  }
  return bytes;
}

}  // namespace

bool is_ascii(std::string_view text) noexcept {
  return std::all_of(text.begin(), text.end(), [](char c) { return (c & 0x80) == 0; });
}

bool is_valid_utf8(std::string_view text) noexcept {
  while (const std::size_t size = utf8_character(text, 0)) text.remove_prefix(size);
  return text.empty();
}

Transcoder::Transcoder(std::string server_encoding, Lookup lookup)
    : encoding_(std::move(server_encoding)), lookup_(std::move(lookup)) {}

std::optional<std::string> Transcoder::convert(std::string_view character, const std::string& from,
                                               const std::string& to) const {
  if (is_ascii(character)) return std::string(character);
  static std::mutex mutex;
  static std::map<std::string, std::optional<std::string>> cache;
  const std::string hex = character_to_hex(character);
  const std::string key = fmt::format("{} {} {}", from, to, hex);
  {
    const std::lock_guard lock(mutex);
    if (const auto cached = cache.find(key); cached != cache.end()) return cached->second;
  }
  const auto converted = character_from_hex(lookup_(hex, from, to).value_or(""));
  const std::lock_guard lock(mutex);
  return cache[key] = converted;
}

std::string Transcoder::from_server(std::string_view text) const {
  if (encoding_ == "SQL_ASCII" || is_ascii(text)) return std::string(text);
  const int encoding = pg_char_to_encoding(encoding_.c_str());
  std::string utf8;
  while (!text.empty()) {
    // In every server encoding the first byte determines the length.
    const std::string_view character =
        text.substr(0, static_cast<std::size_t>(PQmblen(text.data(), encoding)));
    text.remove_prefix(character.size());
    if (const auto converted = convert(character, encoding_, "UTF8")) {
      utf8 += *converted;
      continue;
    }
    for (const char& byte : character) utf8 += unconvertible_marker + character_to_hex({&byte, 1});
  }
  return utf8;
}

std::string Transcoder::to_server(std::string_view text) const {
  if (encoding_ == "SQL_ASCII" || is_ascii(text)) return std::string(text);
  std::string encoded;
  while (!text.empty()) {
    const bool is_escape = text.front() == unconvertible_marker;
    const std::string_view character = text.substr(0, is_escape ? 3 : utf8_character(text, 0));
    if (character.empty()) throw StoreError(StoreCode::bad_text, "a text is not valid UTF-8");
    const auto converted =
        is_escape ? character_from_hex(character.substr(1)) : convert(character, "UTF8", encoding_);
    if (!converted) {
      const std::string message =
          fmt::format("character with byte sequence 0x{} has no equivalent in encoding \"{}\"",
                      character_to_hex(character), encoding_);
      throw StoreError("22P05", ServerText{message, {}, {}});
    }
    encoded += *converted;
    text.remove_prefix(character.size());
  }
  return encoded;
}

}  // namespace ql3::input
