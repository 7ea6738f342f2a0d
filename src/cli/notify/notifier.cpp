#include "cli/notify/notifier.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/command.hpp"
#include "cli/log.hpp"
#include "client/base/retry.hpp"
#include "client/probe/exchange.hpp"

namespace ql3::cli::notify {

namespace {

// After a burst, one message a minute. Changes that have to wait are sent together.
constexpr Clock::Length message_period = std::chrono::minutes(1);
constexpr int message_burst = 5;
constexpr Clock::Length message_limit = std::chrono::seconds(10);
constexpr std::size_t receipt_bytes_max = std::size_t{64} * 1024;
// A large queue is read less often.
constexpr int reading_pause_factor = 50;
constexpr Clock::Length cheap_reading = std::chrono::milliseconds(500);
constexpr Clock::Length reading_pause_max = std::chrono::minutes(2);

ConnectionOptions notifier_connection(const std::string& dsn) {
  ConnectionOptions options = connection_to({dsn}, "ql3 notify");
  options.on_notice = nullptr;
  return options;
}

std::vector<Cause> causes_not_in(const Causes& causes, const Causes& others) {
  std::vector<Cause> found;
  for (const auto& [key, cause] : causes) {
    if (!others.contains(key)) found.push_back(cause);
  }
  return found;
}

}  // namespace

Notifier::Notifier(NotifyOptions options) : options_(std::move(options)) {
  for (std::size_t at = 0; at < options_.control_dsns.size(); ++at) {
    databases_.emplace_back(notifier_connection(options_.control_dsns[at]),
                            notifier_connection(options_.queue_dsns.at(at)),
                            fmt::format("database {}", at + 1), options_.kinds, options_.max_wait);
  }
  thread_ = std::async(std::launch::async, &Notifier::run, this);
}

bool Notifier::stop() {
  stop_.request_stop();
  return thread_.wait_for(std::chrono::seconds(2)) == std::future_status::ready;
}

void Notifier::run() {
  Clock::Length pause = options_.period;
  while (sleep_until(boot_clock(), BootClock::now() + pause, stop_.get_token())) {
    try {
      const Clock::Time began = BootClock::now();
      observe();
      const Clock::Length excess = BootClock::now() - began - cheap_reading;
      pause = std::max(options_.period, std::min(reading_pause_factor * excess, reading_pause_max));
      deliver();
    } catch (const std::exception& error) {
      log::warn("could not check what needs a notification: {}", error.what());
    }
  }
}

// A dead worker's jobs need attention only for the moment until they are requeued.
void Notifier::observe() {
  Causes current;
  for (Attention& database : databases_) {
    const Causes& causes = database.read();
    current.insert(causes.begin(), causes.end());
  }
  std::erase_if(confirmed_, [&](const auto& each) {
    return !current.contains(each.first) && !previous_.contains(each.first);
  });
  for (const auto& [key, cause] : current) {
    if (previous_.contains(key)) confirmed_[key] = cause;
  }
  previous_ = std::move(current);
}

// A retry sends what has changed by then, so nothing piles up while the receiver is down.
void Notifier::deliver() {
  const Changes changes{causes_not_in(confirmed_, announced_),
                        causes_not_in(announced_, confirmed_), confirmed_.size()};
  const Clock::Time now = BootClock::now();
  if (changes.started.empty() && changes.ended.empty()) return;
  if (now < next_attempt_ || quota_spent_until_ > now + (message_burst - 1) * message_period)
    return;
  const HttpAnswer answer = fetch({.url = options_.url,
                                   .ca_file = {},
                                   .headers = {"Content-Type: application/json"},
                                   .said = message_json(options_.watcher, changes),
                                   .timeout = message_limit,
                                   .answer_max = receipt_bytes_max,
                                   .hear = {}},
                                  stop_.get_token());
  if (answer.status / 100 == 2) {
    announced_ = confirmed_;
    quota_spent_until_ = std::max(quota_spent_until_, now) + message_period;
    if (std::exchange(failures_, 0) > 0) log::info("notifications are delivered again");
    return;
  }
  if (failures_ == 0 && !stop_.stop_requested()) {
    log::warn("could not deliver a notification, and will retry: {}", answer.fault);
  }
  constexpr int doublings_max = 6;
  next_attempt_ =
      BootClock::now() +
      std::min<Clock::Length>(options_.period * (1 << std::min(failures_++, doublings_max)),
                              5 * message_period);
}

}  // namespace ql3::cli::notify
