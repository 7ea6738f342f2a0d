// Tells which jobs can have a control row. Most running jobs have none, and an index lookup for each is costly.
#pragma once

#include <optional>
#include <span>
#include <string_view>

namespace ql3::pg {

// For display only: it misses rows written after its construction. Lives in the current memory context.
class control_filter {
 public:
  explicit control_filter(std::string_view kind);

  bool may_exist(std::string_view id) const;
  bool may_be_parked(std::string_view id) const;

 private:
  // Sorted ids, or nothing if there are too many.
  std::optional<std::span<const std::string_view>> all_;
  std::optional<std::span<const std::string_view>> parked_;
};

}  // namespace ql3::pg
