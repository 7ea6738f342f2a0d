// Matches a typed name against a fixed list, such as the presets or the values of an option.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <string_view>

namespace ql3::input {

// Ignores case, surrounding white space and the separators '-', '_', '.' and ' '.
bool same_name(std::string_view left, std::string_view right);

// The entry of `known` that `typed` means, or nullopt. An exact match wins. Throws
// std::invalid_argument if `typed` matches several entries and none exactly.
std::optional<std::string> match_name(std::string_view typed, std::span<const std::string> known);

// The entry of which `typed` is probably a misspelling. For error messages only.
std::optional<std::string> suggest_name(std::string_view typed, std::span<const std::string> known);

}  // namespace ql3::input
