#include "pg/recovery/claimers.hpp"

#include <algorithm>

namespace ql3::pg {

void recent_claimers::note(std::string_view owner, instant clock, std::int64_t lease) noexcept {
  claimer* entry =
      std::find_if(std::begin(entries), std::end(entries), [&](const claimer& each) { return owner == each.owner; });
  if (entry == std::end(entries)) {
    entry = std::min_element(std::begin(entries), std::end(entries),
                             [](const claimer& a, const claimer& b) { return a.seen_at < b.seen_at; });
    *entry = {};
    std::copy(owner.begin(), owner.end(), entry->owner);
    entry->started_at = clock;
  }
  entry->seen_at = clock;
  entry->lease = lease;
}

bool sends_heartbeats() noexcept {
  return application_name != nullptr && std::string_view(application_name) == "ql3 supervise";
}

}  // namespace ql3::pg
