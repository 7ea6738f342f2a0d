#include "cli/supervise/detached_kinds.hpp"

#include <utility>

#include <fmt/format.h>

namespace ql3::cli {

DetachedKinds::DetachedKinds(std::function<std::set<std::string>()> read_attached,
                             std::function<bool(const std::string&)> is_detached, Tell listener)
    : read_attached_(std::move(read_attached)),
      is_detached_(std::move(is_detached)),
      listener_(std::move(listener)) {}

bool DetachedKinds::refresh(const std::vector<std::string>& supervised, bool rejected) {
  if (rejected || !missing_.empty()) {
    try {
      const std::set<std::string> attached = read_attached_();
      missing_ = {supervised.begin(), supervised.end()};
      std::erase_if(missing_, [&](const std::string& kind) { return attached.contains(kind); });
    } catch (const StoreError&) {
      // The passes and the heartbeat report an outage. Until it ends, nothing has changed.
    }
  }
  bool changed = false;
  for (const std::string& kind : supervised) {
    const bool detached = missing_.contains(kind) || (is_detached_ && is_detached_(kind));
    if (detached == kinds_.contains(kind)) continue;
    changed = true;
    if (detached) {
      kinds_.insert(kind);
      tell(
          listener_, Level::warning,
          fmt::format("kind {} was detached: its jobs are not recovered until it is attached again",
                      kind));
    } else {
      kinds_.erase(kind);
      tell(listener_, Level::info, fmt::format("kind {} is attached again", kind));
    }
  }
  return changed;
}

}  // namespace ql3::cli
