#include "client/input/names.hpp"

#include <algorithm>
#include <numeric>
#include <stdexcept>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "client/input/typed_text.hpp"

namespace ql3::input {

namespace {

std::string folded_name(std::string_view name) {
  std::string folded = lower_case(trimmed(name));
  std::erase_if(folded, [](char c) { return c == '-' || c == '_' || c == '.' || c == ' '; });
  return folded;
}

std::size_t levenshtein_distance(std::string_view left, std::string_view right) {
  std::vector<std::size_t> row(right.size() + 1);
  std::iota(row.begin(), row.end(), std::size_t{0});
  for (const char letter : left) {
    std::size_t diagonal = row.at(0)++;
    for (std::size_t at = 1; at < row.size(); ++at) {
      const std::size_t replaced = diagonal + (letter == right[at - 1] ? 0 : 1);
      diagonal = std::exchange(row[at], std::min({replaced, row[at] + 1, row[at - 1] + 1}));
    }
  }
  return row.back();
}

}  // namespace

bool same_name(std::string_view left, std::string_view right) {
  return folded_name(left) == folded_name(right);
}

std::optional<std::string> match_name(std::string_view typed, std::span<const std::string> known) {
  if (std::find(known.begin(), known.end(), typed) != known.end()) return std::string(typed);
  std::optional<std::string> match;
  for (const std::string& name : known) {
    if (!same_name(typed, name)) continue;
    if (match && *match != name) {
      throw std::invalid_argument(
          fmt::format("the name is ambiguous: it matches \"{}\" and \"{}\"", *match, name));
    }
    match = name;
  }
  return match;
}

std::optional<std::string> suggest_name(std::string_view typed,
                                        std::span<const std::string> known) {
  if (typed.size() > 64) return std::nullopt;
  const std::string folded = folded_name(typed);
  std::optional<std::string> closest;
  std::size_t limit = folded.size() < 4 ? 2 : 3;
  for (const std::string& name : known) {
    const std::size_t distance = levenshtein_distance(folded, folded_name(name));
    if (distance >= limit) continue;
    limit = distance;
    closest = name;
  }
  return closest;
}

}  // namespace ql3::input
