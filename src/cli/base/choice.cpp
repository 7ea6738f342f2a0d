#include "cli/base/choice.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include "client/input/names.hpp"

namespace ql3::cli {

CLI::Validator choice_of(const std::vector<std::string>& names) {
  const std::string list = fmt::format("{{{}}}", fmt::join(names, ","));
  const auto normalize = [names, list](std::string& value) -> std::string {
    const auto match = input::match_name(value, names);
    if (!match) return fmt::format("{} not in {}", value, list);
    value = *match;
    return {};
  };
  return {normalize, list};
}

}  // namespace ql3::cli
