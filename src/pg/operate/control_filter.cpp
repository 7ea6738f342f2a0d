#include "pg/operate/control_filter.hpp"

#include <algorithm>

#include "pg/recovery/controls.hpp"
#include "pg/server/memory.hpp"

namespace ql3::pg {

namespace {

constexpr int filtered_ids_max = 10'000;

// The column's collation is "C", which is also the order of std::string_view.
constinit statement select_control_ids{"SELECT id FROM ql3.run_recovery_controls WHERE kind = $1 ORDER BY id LIMIT $2",
                                       TEXTOID, INT8OID};
constinit statement select_parked_ids{
    "SELECT id FROM ql3.run_recovery_controls WHERE kind = $1 AND state = 'manual' ORDER BY id LIMIT $2", TEXTOID,
    INT8OID};

std::optional<std::span<const std::string_view>> read_sorted_ids(statement& query, std::string_view kind) {
  rows const found = query.run(params().text(kind).number(filtered_ids_max + 1));
  if (found.size() > filtered_ids_max) return std::nullopt;
  auto const count = static_cast<std::size_t>(found.size());
  auto* const ids = call([&] { return static_cast<std::string_view*>(palloc(count * sizeof(std::string_view))); });
  for (int at = 0; at < found.size(); ++at) new (ids + at) std::string_view(keep_text(found.text(at, 1)));
  return std::span(ids, count);
}

}  // namespace

control_filter::control_filter(std::string_view kind)
    : all_(read_sorted_ids(select_control_ids, kind)), parked_(read_sorted_ids(select_parked_ids, kind)) {}

bool control_filter::may_exist(std::string_view id) const {
  return !all_ || std::binary_search(all_->begin(), all_->end(), id);
}

bool control_filter::may_be_parked(std::string_view id) const {
  return !parked_ || std::binary_search(parked_->begin(), parked_->end(), id);
}

}  // namespace ql3::pg
