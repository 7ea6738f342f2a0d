#include "client/input/typed_text.hpp"

#include <algorithm>
#include <cstdint>
#include <locale>
#include <utility>

#include <boost/algorithm/string/case_conv.hpp>
#include <fmt/format.h>

#include "core/utf8.hpp"

namespace ql3::input {

namespace {

// Control characters, spaces, fillers and format characters. Variation selectors and tags are left
// out, because visible emoji end with them.
constexpr std::pair<std::uint32_t, std::uint32_t> invisible_code_points[] = {
    {0x0000, 0x0020}, {0x007F, 0x00A0}, {0x00AD, 0x00AD}, {0x034F, 0x034F}, {0x061C, 0x061C},
    {0x115F, 0x1160}, {0x1680, 0x1680}, {0x180E, 0x180E}, {0x2000, 0x200F}, {0x2028, 0x202F},
    {0x205F, 0x206F}, {0x3000, 0x3000}, {0x3164, 0x3164}, {0xFEFF, 0xFEFF}, {0xFFA0, 0xFFA0},
};

bool is_invisible_character(std::string_view character) noexcept {
  if (character.empty()) return false;
  const std::uint32_t value = decode_code_point(character);
  return std::any_of(
      std::begin(invisible_code_points), std::end(invisible_code_points),
      [value](const auto& range) { return value >= range.first && value <= range.second; });
}

// Both return an empty view if that end of the text is not well-formed UTF-8.
std::string_view leading_character(std::string_view text) noexcept {
  return text.substr(0, utf8_character(text, 0));
}

std::string_view trailing_character(std::string_view text) noexcept {
  for (std::size_t size = 1; size <= 4 && size <= text.size(); ++size) {
    if (utf8_character(text, text.size() - size) == size) return text.substr(text.size() - size);
  }
  return {};
}

}  // namespace

std::string_view without_bom(std::string_view text) noexcept {
  constexpr std::string_view bom = "\xEF\xBB\xBF";
  return text.starts_with(bom) ? text.substr(bom.size()) : text;
}

std::string_view trimmed(std::string_view text) noexcept {
  while (is_invisible_character(leading_character(text))) {
    text.remove_prefix(leading_character(text).size());
  }
  while (is_invisible_character(trailing_character(text))) {
    text.remove_suffix(trailing_character(text).size());
  }
  return text;
}

std::string_view unquoted_setting(std::string_view text) noexcept {
  text = trimmed(text);
  const bool is_quoted = text.size() >= 2 && text.front() == text.back() &&
                         (text.front() == '"' || text.front() == '\'');
  return is_quoted ? trimmed(text.substr(1, text.size() - 2)) : text;
}

std::string describe_invisible_edge(std::string_view text) {
  const bool at_start = is_invisible_character(leading_character(text));
  const std::string_view character = at_start ? leading_character(text) : trailing_character(text);
  if (!is_invisible_character(character)) return {};
  return fmt::format("{} with an invisible character (U+{:04X})", at_start ? "begins" : "ends",
                     decode_code_point(character));
}

std::string lower_case(std::string_view text) {
  return boost::algorithm::to_lower_copy(std::string(text), std::locale::classic());
}

bool contains_in_any_case(std::string_view text, std::string_view part) {
  return lower_case(text).contains(lower_case(part));
}

}  // namespace ql3::input
