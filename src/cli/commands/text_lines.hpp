// The lines of a text file as people save it: UTF-8 or UTF-16, with any line ends.
#pragma once

#include <deque>
#include <istream>
#include <optional>
#include <string>
#include <string_view>

namespace ql3::cli {

// Errors are std::invalid_argument, and name the line.
class TextLines {
 public:
  explicit TextLines(std::istream& input);

  // The next line in UTF-8, without its line end or a byte order mark.
  std::optional<std::string> next();
  long long number() const { return number_; }
  [[noreturn]] void reject(std::string_view problem) const;

 private:
  enum class Encoding { utf8, utf16_little_endian, utf16_big_endian };

  std::optional<unsigned char> read_byte();
  std::optional<char16_t> read_unit();
  std::string in_utf8(const std::u16string& units) const;

  std::istream& input_;
  std::deque<unsigned char> first_bytes_;  // read ahead to find the encoding
  Encoding encoding_ = Encoding::utf8;
  std::u16string units_;  // code units of either encoding that are not yet returned
  long long number_ = 0;
};

}  // namespace ql3::cli
