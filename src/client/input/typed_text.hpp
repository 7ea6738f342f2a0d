// Text as editors, shells and exports deliver it: with byte order marks and stray white space.
#pragma once

#include <string>
#include <string_view>

namespace ql3::input {

std::string_view without_bom(std::string_view text) noexcept;

// Removes white space and invisible characters (BOM, no-break space, zero-width space) from both
// ends. Never apply it to an id: stored ids keep their identity.
std::string_view trimmed(std::string_view text) noexcept;

// Also removes one pair of enclosing quotes, which tools such as "docker run --env-file" keep.
std::string_view unquoted_setting(std::string_view text) noexcept;

// "ends with an invisible character (U+000D)" or "begins with ...". Empty if both ends are visible.
std::string describe_invisible_edge(std::string_view text);

// Folds ASCII letters only, whatever the locale.
std::string lower_case(std::string_view text);
bool contains_in_any_case(std::string_view text, std::string_view part);

}  // namespace ql3::input
