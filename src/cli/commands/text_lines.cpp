#include "cli/commands/text_lines.hpp"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <stdexcept>

#include <fmt/format.h>

#include "client/input/typed_text.hpp"
#include "core/utf8.hpp"

namespace ql3::cli {

namespace {

// Well above the longest valid line, whose ID has 255 bytes.
constexpr std::size_t line_max = 4096;

void append_utf8(std::string& text, char32_t code) {
  constexpr char32_t lead_bits[] = {0, 0xC0, 0xE0, 0xF0};
  const int tail = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
  text += static_cast<char>(lead_bits[tail] | (code >> (6 * tail)));
  for (int shift = 6 * (tail - 1); shift >= 0; shift -= 6)
    text += static_cast<char>(0x80 | ((code >> shift) & 0x3F));
}

bool is_valid_utf8(std::string_view text) {
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t length = utf8_character(text, at);
    if (length == 0) return false;
    at += length;
  }
  return true;
}

// The length of the first line with its line end. Release 1.5.0 accepts a carriage return within
// an ID, so one does not end a line that has exactly the two tabs of that format after it.
std::size_t first_line_length(std::string_view text) {
  const std::size_t carriage_return = text.find('\r');
  if (carriage_return == std::string_view::npos) return text.size();
  const std::string_view rest = text.substr(carriage_return);
  const bool is_in_id = std::ranges::count(rest, '\t') == 2 &&
                        std::ranges::count(text, '\t') == 2 && carriage_return > 0;
  const bool is_at_end = rest.find_first_not_of("\r\n") == std::string_view::npos;
  return is_in_id || is_at_end ? text.size() : carriage_return + 1;
}

}  // namespace

TextLines::TextLines(std::istream& input) : input_(input) {
  for (char byte = 0; first_bytes_.size() < 4 && input_.get(byte);)
    first_bytes_.push_back(static_cast<unsigned char>(byte));
  if (first_bytes_.size() < 2) return;
  const auto& bytes = first_bytes_;
  // Without a byte order mark, UTF-16 shows in the zero halves of ASCII characters.
  const auto has_zeros_at = [&](std::size_t half) {
    return bytes.size() == 4 && bytes[half] == 0 && bytes[half + 2] == 0 && bytes[1 - half] != 0;
  };
  if ((bytes[0] == 0xFF && bytes[1] == 0xFE) || has_zeros_at(1)) {
    encoding_ = Encoding::utf16_little_endian;
  } else if ((bytes[0] == 0xFE && bytes[1] == 0xFF) || has_zeros_at(0)) {
    encoding_ = Encoding::utf16_big_endian;
  }
}

void TextLines::reject(std::string_view problem) const {
  throw std::invalid_argument(fmt::format("line {} {}", number_, problem));
}

std::optional<unsigned char> TextLines::read_byte() {
  if (!first_bytes_.empty()) {
    const unsigned char first = first_bytes_.front();
    first_bytes_.pop_front();
    return first;
  }
  if (char byte = 0; input_.get(byte)) return static_cast<unsigned char>(byte);
  if (input_.bad()) reject(fmt::format("cannot be read: {}", std::strerror(errno)));
  return std::nullopt;
}

std::optional<char32_t> TextLines::read_utf16_unit() {
  const std::optional<char32_t> first = read_byte();
  if (!first) return std::nullopt;
  const std::optional<char32_t> second = read_byte();
  if (!second) reject("is not valid UTF-16");
  return encoding_ == Encoding::utf16_little_endian ? (*second << 8U) | *first
                                                    : (*first << 8U) | *second;
}

bool TextLines::append_character() {
  if (encoding_ == Encoding::utf8) {
    const std::optional<unsigned char> byte = read_byte();
    if (byte) text_ += static_cast<char>(*byte);
    return byte.has_value();
  }
  std::optional<char32_t> code = read_utf16_unit();
  if (!code) return false;
  if (*code >= 0xD800 && *code <= 0xDFFF) {
    const char32_t low = read_utf16_unit().value_or(0);
    if (*code >= 0xDC00 || low < 0xDC00 || low > 0xDFFF) reject("is not valid UTF-16");
    code = 0x10000 + ((*code - 0xD800) << 10U) + (low - 0xDC00);
  }
  append_utf8(text_, *code);
  return true;
}

std::optional<std::string> TextLines::next() {
  ++number_;
  while (!text_.ends_with('\n') && text_.size() <= line_max + 2) {
    if (!append_character()) break;
  }
  if (text_.empty()) return std::nullopt;
  std::string line = text_.substr(0, first_line_length(text_));
  text_.erase(0, line.size());
  line.erase(line.find_last_not_of("\r\n") + 1);
  if (line.find('\0') != std::string::npos) reject("contains a NUL byte");
  if (line.size() > line_max) reject(fmt::format("is longer than {} bytes", line_max));
  if (!is_valid_utf8(line)) reject("is not valid UTF-8; save the file as UTF-8 or UTF-16");
  // Files that were joined with cat have a mark on a later line too.
  return std::string(input::without_bom(line));
}

}  // namespace ql3::cli
