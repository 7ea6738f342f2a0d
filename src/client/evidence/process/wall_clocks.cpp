#include "client/evidence/process/wall_clocks.hpp"

#include <algorithm>
#include <map>
#include <optional>

namespace ql3 {

namespace {

// Readings that differ by less than this belong to one setting of a clock.
constexpr std::chrono::milliseconds clock_step_min{1};
// How long after its last reading a setting may still have been in effect.
constexpr std::chrono::seconds clock_reading_age_max{10};
constexpr std::size_t clock_settings_max = 64;
// Two clocks drift apart by at most one part in this many.
constexpr int clock_drift_divisor = 10'000;

}  // namespace

void WallClocks::observe(Source source, UnixTime wall, Uptime uptime,
                         std::chrono::microseconds error) {
  const Setting reading{source, wall - uptime, error, uptime};
  std::erase_if(settings_, [&](const Setting& known) {
    return known.source == source &&
           std::chrono::abs(known.offset - reading.offset) <= known.error + error + clock_step_min;
  });
  if (settings_.size() == clock_settings_max) settings_.erase(settings_.begin());
  settings_.push_back(reading);
}

UnixTime WallClocks::earliest(Uptime uptime, UnixTime stamp) const {
  constexpr std::chrono::microseconds second = std::chrono::seconds(1);
  constexpr std::chrono::microseconds millisecond = std::chrono::milliseconds(1);
  // A stamp without a fraction was probably truncated to seconds; others at most to milliseconds.
  const std::chrono::microseconds precision = (stamp % second).count() == 0 ? second : millisecond;
  std::optional<UnixTime> result;
  for (const Setting& setting : settings_) {
    const Uptime stamped = stamp - setting.offset;
    if (stamped - setting.error > setting.last_seen + clock_reading_age_max) continue;
    const auto drift = std::chrono::abs(setting.last_seen - stamped) / clock_drift_divisor;
    const UnixTime time = uptime + setting.offset - setting.error - drift - precision;
    result = std::min(result.value_or(time), time);
  }
  // A stamp that is in the future on every clock rules nothing out.
  return result.value_or(stamp);
}

UnixTime WallClocks::latest(Uptime uptime) const {
  std::map<Source, UnixTime> times;
  for (const Setting& setting : settings_)
    times[setting.source] = uptime + setting.offset - setting.error;
  return std::max(times[Source::host], times[Source::database]);
}

}  // namespace ql3
