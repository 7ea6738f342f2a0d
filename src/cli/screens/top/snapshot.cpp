#include "cli/screens/top/snapshot.hpp"

namespace ql3::cli {

nlohmann::ordered_json to_json(const TopSnapshot& snapshot) {
  using json = nlohmann::ordered_json;
  json rows = json::array();
  for (const TopRow& row : snapshot.rows) {
    if (row.is_healthy) continue;
    rows.push_back({{"state", row.state},
                    {"label", row.shown_state()},
                    {"kind", row.kind},
                    {"id", row.id},
                    {"type", row.type.empty() ? json(nullptr) : json(row.type)},
                    {"owner", row.owner.empty() ? json(nullptr) : json(row.owner)},
                    {"version", row.version ? json(*row.version) : json(nullptr)},
                    {"failures", row.failures},
                    {"age_seconds", row.age ? json(*row.age) : json(nullptr)},
                    {"detail", row.detail}});
  }
  return {{"at", snapshot.at},           {"writable", snapshot.writable}, {"more", snapshot.more},
          {"backlog", snapshot.backlog}, {"halted", snapshot.halted},     {"rows", rows}};
}

}  // namespace ql3::cli
