// UTF-8 as far as cutting and quoting need it. Nothing here allocates or throws.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

#include <boost/locale/utf.hpp>

namespace ql3 {

// Length in bytes of the well-formed UTF-8 character at `at`, or 0 when there is none (a stray or
// missing continuation byte, an overlong form, a surrogate, beyond U+10FFFF).
inline std::size_t utf8_character(std::string_view value, std::size_t at) noexcept {
  namespace utf = boost::locale::utf;
  if (at >= value.size()) return 0;
  const char* const first = value.data() + at;
  const char* next = first;
  const utf::code_point code = utf::utf_traits<char>::decode(next, value.data() + value.size());
  return utf::is_valid_codepoint(code) ? static_cast<std::size_t>(next - first) : 0;
}

// REQUIRES: one well-formed UTF-8 character.
inline std::uint32_t decode_code_point(std::string_view character) noexcept {
  const char* next = character.data();
  return boost::locale::utf::utf_traits<char>::decode_valid(next);
}

// Of one well-formed character: C0, DEL or C1. They steer terminals, and a line feed begins a line.
constexpr bool is_control(std::string_view character) noexcept {
  const auto first = static_cast<unsigned char>(character[0]);
  return first < 0x20U || first == 0x7FU ||
         (first == 0xC2U && static_cast<unsigned char>(character[1]) < 0xA0U);
}

// The longest prefix of `value` of at most `max_bytes` bytes that does not end inside a character.
// `utf8` = false is for single-byte encodings: the cut is then exactly at `max_bytes`. A cut moves
// back only when a character really spans it, so text that is no UTF-8 loses nothing more.
inline std::string_view cut_text(std::string_view value, std::size_t max_bytes,
                                 bool utf8 = true) noexcept {
  if (value.size() <= max_bytes) return value;
  if (utf8) {
    for (std::size_t back = 1; back <= 3 && back <= max_bytes; ++back) {
      const std::size_t start = max_bytes - back;
      if (utf8_character(value, start) > back) return value.substr(0, start);
    }
  }
  return value.substr(0, max_bytes);
}

}  // namespace ql3
