// Client-side conversion between UTF-8 and a database's encoding.
//
// The server normally converts, and fails a whole statement if one character of one row has no
// UTF-8 equivalent. Connection then switches to this class, which escapes that character instead.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

namespace ql3::input {

bool is_ascii(std::string_view text) noexcept;
bool is_valid_utf8(std::string_view text) noexcept;

class Transcoder {
 public:
  // Converts one character, given and returned in hexadecimal; nullopt if it has no equivalent.
  // The server does this, because iconv's tables differ from PostgreSQL's and would change ids.
  // Results are cached for the life of the process.
  using Lookup = std::function<std::optional<std::string>(
      const std::string& hex, const std::string& from, const std::string& to)>;

  Transcoder(std::string server_encoding, Lookup lookup);

  // Each byte of an unconvertible character becomes 0xFF and two hexadecimal digits. That is not
  // valid UTF-8, so it cannot collide with real text. SQL_ASCII passes through unchanged.
  std::string from_server(std::string_view text) const;

  // The inverse. Throws StoreError (bad_text) for a character that the database cannot store.
  std::string to_server(std::string_view text) const;

 private:
  std::optional<std::string> convert(std::string_view character, const std::string& from,
                                     const std::string& to) const;

  std::string encoding_;
  Lookup lookup_;
};

}  // namespace ql3::input
