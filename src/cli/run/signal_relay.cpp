#include "cli/run/signal_relay.hpp"

namespace ql3::cli::wrapper {

std::optional<SignalRelay::Due> SignalRelay::take(Clock::Time now) {
  if (pending_.empty() || now < pending_.front().at + window) return std::nullopt;
  const Pending first = pending_.front();
  pending_.pop_front();
  const auto copy = direct_.extract(first.signal);
  return Due{first.signal, copy && copy.mapped() >= first.at - window};
}

std::optional<Clock::Time> SignalRelay::next() const {
  if (pending_.empty()) return std::nullopt;
  return pending_.front().at + window;
}

}  // namespace ql3::cli::wrapper
