#include "cli/run/registrations.hpp"

#include <algorithm>
#include <vector>

#include "cli/run/server_response.hpp"

namespace ql3::cli::wrapper {

namespace {

// A transaction's locks come from a table that the whole server shares, and that by default has
// 6,400 entries. A group of this size takes some 400.
constexpr std::size_t group_size_max = 64;

}  // namespace

void in_groups(Registrations& tables, const TableFilter& is_wanted,
               const std::function<void(TableGroup)>& work, const TableFailure& fail) {
  std::vector<IncarnationTable> together;
  std::vector<IncarnationTable> alone;
  for (const auto& [name, registration] : tables) {
    if (!is_wanted(registration)) continue;
    (registration.is_troubled ? alone : together).push_back(registration.table);
  }
  // Returns whether the connection is still usable.
  const auto attempt = [&](TableGroup group, bool may_split) {
    try {
      work(group);
      if (group.size() == 1) tables.at(group.front().name).is_troubled = false;
    } catch (const StoreError& error) {
      if (is_connection_failure(error)) {
        fail(group.front().name, error);
        return false;
      }
      if (may_split) {
        alone.insert(alone.end(), group.begin(), group.end());
      } else {
        tables.at(group.front().name).is_troubled = true;
        fail(group.front().name, error);
      }
    }
    return true;
  };
  for (TableGroup rest = together; !rest.empty();) {
    const TableGroup group = rest.first(std::min(rest.size(), group_size_max));
    if (!attempt(group, group.size() > 1)) return;
    rest = rest.subspan(group.size());
  }
  for (const IncarnationTable& table : alone) {
    if (!attempt({&table, 1}, false)) return;
  }
}

}  // namespace ql3::cli::wrapper
