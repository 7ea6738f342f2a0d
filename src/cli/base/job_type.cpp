#include "cli/base/job_type.hpp"

#include <nlohmann/json.hpp>

#include "core/job_columns.hpp"
#include "core/utf8.hpp"

namespace ql3::cli {

std::string job_type_of(std::string_view columns) {
  constexpr std::size_t job_type_max = 128;
  const auto row = nlohmann::json::parse(columns, nullptr, false);
  for (const char* const column : job_type_columns) {
    const auto found = row.find(column);
    if (found == row.end() || !found->is_string()) continue;
    return std::string(cut_text(found->get_ref<const std::string&>(), job_type_max));
  }
  return {};
}

}  // namespace ql3::cli
