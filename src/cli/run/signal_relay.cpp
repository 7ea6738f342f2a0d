#include "cli/run/signal_relay.hpp"

namespace ql3::cli::wrapper {

std::optional<SignalRelay::Due> SignalRelay::take(Clock::Time now) {
  if (pending_.empty() || now < pending_.front().at + window) return std::nullopt;
  const Pending first = pending_.front();
  pending_.pop_front();
  const auto take_copy = [&first](std::map<int, Clock::Time>& copies) {
    const auto copy = copies.extract(first.signal);
    return copy && copy.mapped() >= first.at - window;
  };
  const bool reached_group = take_copy(in_group_);
  if (take_copy(direct_)) return Due{first.signal, Addressee::every_process};
  return Due{first.signal, reached_group ? Addressee::group : Addressee::wrapper};
}

std::optional<Clock::Time> SignalRelay::next() const {
  if (pending_.empty()) return std::nullopt;
  return pending_.front().at + window;
}

}  // namespace ql3::cli::wrapper
