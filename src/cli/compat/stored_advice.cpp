#include "cli/compat/stored_advice.hpp"

#include <string_view>

#include "cli/remedy.hpp"

namespace ql3::cli::compat {

std::string with_setup_command(std::string text) {
  constexpr std::string_view kind_option = "--kind ";
  const std::size_t start = text.find("ql3 attach --");
  const std::size_t option = text.find(kind_option, start);
  if (option == std::string::npos) return text;
  return text.substr(0, start) + stored_setup_command(text.substr(option + kind_option.size()));
}

}  // namespace ql3::cli::compat
