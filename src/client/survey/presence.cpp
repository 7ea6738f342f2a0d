#include "client/survey/presence.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "client/base/text.hpp"
#include "client/store_error.hpp"

namespace ql3 {

namespace {

constexpr Clock::Length presence_period = std::chrono::seconds(5);
constexpr Clock::Length presence_call_limit = std::chrono::seconds(2);
constexpr Clock::Length presence_gap_max = std::chrono::seconds(8);
// After an outage that hit all supervisors, the others get this long to return.
constexpr Clock::Length presence_steady_min = std::chrono::seconds(15);

}  // namespace

ConnectionOptions heartbeat_connection(ConnectionOptions options, const std::string& owner) {
  constexpr std::size_t tail = 24;
  options.application_name =
      "ql3 heartbeat " + owner.substr(owner.size() - std::min(owner.size(), tail));
  return options;
}

Presence::Presence(ConnectionOptions connection, std::string owner, Tell listener,
                   Exchange exchange)
    : owner_(std::move(owner)),
      listener_(std::move(listener)),
      exchange_(std::move(exchange)),
      connection_(heartbeat_connection(std::move(connection), owner_)) {}

Presence::~Presence() {
  thread_.reset();
  if (continuous_ && steady_since_) beat(true);
}

void Presence::start(std::vector<Duty> duties, bool continuous) {
  continuous_ = continuous;
  duties_ = std::move(duties);
  // Others take the absence of a heartbeat from a place as evidence, so there the first one must
  // be stored before any work begins.
  const bool has_place = std::any_of(duties_.begin(), duties_.end(),
                                     [](const Duty& duty) { return !duty.place.empty(); });
  if (has_place) send(!continuous);
  if (!continuous) return;
  const Clock::Time begun = BootClock::now() - (has_place ? Clock::Length() : presence_period);
  thread_.emplace(boot_clock(), begun, presence_period,
                  [this](Clock::Time) { return beat(false); });
}

void Presence::send(bool stopped) {
  const std::lock_guard sending(connection_mutex_);
  const Clock::Time sent = BootClock::now();
  Places places;
  for (const Duty& duty : duties_) {
    const Parameter parameters[] = {owner_, duty.kind, ascii_text(duty.probe),
                                    duty.place.empty() ? Parameter() : duty.place,
                                    stopped ? "true" : "false"};
    const Result rows = connection_.query(
        "SELECT place"
        " FROM ql3.ql3_heartbeat($1::text, $2::text, $3::text, $4::text, $5::boolean)",
        parameters, presence_call_limit);
    for (int row = 0; row < rows.rows(); ++row) places[duty.kind].emplace(rows.text(row, 0));
  }
  Places shared = exchange_ ? exchange_(owner_, duties_) : Places();
  const std::lock_guard lock(mutex_);
  for (const Duty& duty : duties_) {
    if (shared.contains(duty.kind)) {
      places[duty.kind].merge(shared[duty.kind]);
    } else if (exchange_ && !duty.place.empty()) {
      detached_at_[duty.kind] = sent;
    }
  }
  if (!steady_since_ || sent - last_beat_ > presence_gap_max) steady_since_ = sent;
  last_beat_ = sent;
  places_ = std::move(places);
}

Heartbeat::Went Presence::beat(bool stopped) noexcept {
  try {
    send(stopped);
    warned_ = false;
    return Heartbeat::Went::well;
  } catch (const std::exception& error) {
    // The passes report an outage themselves.
    const auto* const store = dynamic_cast<const StoreError*>(&error);
    if ((store == nullptr || !store->retryable()) && !std::exchange(warned_, true)) {
      tell(listener_, Level::warning,
           fmt::format("could not record the heartbeat: {}", error.what()));
    }
    const std::lock_guard lock(mutex_);
    steady_since_.reset();
    return Heartbeat::Went::badly;
  }
}

bool Presence::may_run(const std::string& kind, const std::string& place) {
  std::unique_lock lock(mutex_);
  const Clock::Time now = BootClock::now();
  // Its supervisor may have started since our last heartbeat, so only a later one counts.
  const Clock::Time known_since = known_since_.try_emplace(place, now).first->second;
  if (!continuous_ && (last_beat_ < known_since || now - last_beat_ > presence_period)) {
    lock.unlock();
    send(true);
    lock.lock();
  }
  if (!steady_since_ || last_beat_ < known_since || now - last_beat_ > presence_gap_max)
    return true;
  if (continuous_ && last_beat_ - *steady_since_ < presence_steady_min) return true;
  const auto detached = detached_at_.find(kind);
  if (detached != detached_at_.end() && last_beat_ - detached->second < presence_steady_min)
    return true;
  const auto occupied = places_.find(kind);
  return occupied == places_.end() || occupied->second.contains(place);
}

}  // namespace ql3
