#include "cli/commands/text_lines.hpp"

#include <cerrno>
#include <cstring>
#include <stdexcept>

#include <boost/locale/encoding_utf.hpp>
#include <fmt/format.h>

#include "client/input/transcoder.hpp"
#include "client/input/typed_text.hpp"

namespace ql3::cli {

namespace {

// Well above the longest valid line, whose ID has 255 bytes.
constexpr std::size_t line_max = 4096;

std::string too_long() { return fmt::format("is longer than {} bytes", line_max); }

// The length of the first line with its line end, which may be a carriage return alone.
std::size_t first_line_length(std::u16string_view text) {
  const std::size_t carriage_return = text.find(u'\r');
  if (carriage_return == std::u16string_view::npos) return text.size();
  const bool is_at_end =
      text.find_first_not_of(u"\r\n", carriage_return) == std::u16string_view::npos;
  return is_at_end ? text.size() : carriage_return + 1;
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

std::optional<char16_t> TextLines::read_unit() {
  const std::optional<unsigned> first = read_byte();
  if (!first || encoding_ == Encoding::utf8) return first;
  const std::optional<unsigned> second = read_byte();
  if (!second) reject("is not valid UTF-16");
  return encoding_ == Encoding::utf16_little_endian ? (*second << 8U) | *first
                                                    : (*first << 8U) | *second;
}

std::string TextLines::in_utf8(const std::u16string& units) const {
  if (encoding_ == Encoding::utf8) return {units.begin(), units.end()};
  try {
    return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    // The limit may have cut a surrogate pair.
    reject(units.size() > line_max ? too_long() : "is not valid UTF-16");
  }
}

std::optional<std::string> TextLines::next() {
  ++number_;
  while (!units_.ends_with(u'\n') && units_.size() <= line_max + 2) {
    const std::optional<char16_t> unit = read_unit();
    if (!unit) break;
    units_ += *unit;
  }
  if (units_.empty()) return std::nullopt;
  const std::size_t length = first_line_length(units_);
  std::string line = in_utf8(units_.substr(0, length));
  units_.erase(0, length);
  line.erase(line.find_last_not_of("\r\n") + 1);
  if (line.contains('\0')) reject("contains a NUL byte");
  if (line.size() > line_max) reject(too_long());
  if (!input::is_valid_utf8(line)) reject("is not valid UTF-8; save the file as UTF-8 or UTF-16");
  // Files that were joined with cat have a mark on a later line too.
  return std::string(input::without_bom(line));
}

}  // namespace ql3::cli
