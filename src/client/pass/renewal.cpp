#include "client/pass/renewal.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "client/store_error.hpp"

namespace ql3 {

Heartbeat::Went renew(ClaimStore& store, HeldPage& page, Milliseconds lease, Clock::Time now,
                      Clock& clock, const Tell& listener) {
  const HeldPage::Kept kept = page.kept(now);
  if (kept.targets.empty()) return Heartbeat::Went::well;
  try {
    const Clock::Length limit =
        std::min<Clock::Length>({kept.deadline - now, lease / 3, std::chrono::seconds(5)});
    const std::vector<Renewed> words = store.renew_page(page.holder(), kept.targets, lease, limit);
    if (words.size() != kept.targets.size()) {
      throw StoreError(StoreCode::malformed, "a renewal is missing from the response");
    }
    const Clock::Time answered = clock.now();
    for (std::size_t i = 0; i < words.size(); ++i) {
      if (words[i] == Renewed::renewed) {
        page.renewed(kept.positions[i], answered, now + lease);
      } else {
        page.refused(kept.positions[i], words[i] == Renewed::stale);
      }
    }
    return Heartbeat::Went::well;
  } catch (const std::exception& error) {
    tell(listener, Level::warning, fmt::format("renewal: {}", error.what()));
    return Heartbeat::Went::badly;
  }
}

}  // namespace ql3
