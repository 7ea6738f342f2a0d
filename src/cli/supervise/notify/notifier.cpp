#include "cli/supervise/notify/notifier.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/base/command.hpp"
#include "cli/base/log.hpp"
#include "client/base/retry.hpp"

namespace ql3::cli::notify {

namespace {

// After a burst, one message a minute. Changes that have to wait are sent together.
constexpr Clock::Length message_period = std::chrono::minutes(1);
constexpr int message_burst = 5;
constexpr std::size_t unsent_causes_max = 1'000;
constexpr std::chrono::seconds retry_after_max = std::chrono::hours(1);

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
  for (std::size_t at = 0; at < options_.queue_dsns.size(); ++at) {
    std::optional<ConnectionOptions> control;
    if (!options_.control_dsns.empty()) control = notifier_connection(options_.control_dsns.at(at));
    databases_.emplace_back(control, notifier_connection(options_.queue_dsns.at(at)),
                            fmt::format("database {}", at + 1), options_.kinds, options_.examining);
  }
  thread_ = std::async(std::launch::async, &Notifier::run, this);
}

void Notifier::add_extension() { std::ranges::for_each(databases_, &Attention::add_extension); }

bool Notifier::stop() {
  stop_.request_stop();
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(2);
  return thread_.wait_until(deadline) == std::future_status::ready &&
         std::ranges::all_of(databases_, [&](Attention& each) { return each.finish(deadline); });
}

void Notifier::run() {
  while (sleep_until(boot_clock(), BootClock::now() + options_.period, stop_.get_token())) {
    try {
      observe();
      deliver();
    } catch (const std::exception& error) {
      log::warn("could not check what needs a notification: {}", error.what());
    }
  }
}

void Notifier::observe() {
  const auto fault_life =
      std::chrono::ceil<std::chrono::seconds>(3 * options_.period + message_period);
  for (Attention& database : databases_) database.start(fault_, fault_life);
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(1);
  confirmed_.clear();
  for (Attention& database : databases_) {
    database.finish(deadline);
    confirmed_.merge(database.confirmed());
  }
  // Each list of postponed jobs replaces the last one.
  std::erase_if(unsent_, [&](const auto& each) {
    return each.second.state == "postponed" && !confirmed_.contains(each.first);
  });
  for (const auto& [key, cause] : confirmed_) {
    if (!announced_.contains(key) && unsent_.size() < unsent_causes_max) unsent_[key] = cause;
  }
}

// A retry sends all that has changed by then in one message.
void Notifier::deliver() {
  Causes known = announced_;
  known.insert(unsent_.begin(), unsent_.end());
  const auto is_event = [](const auto& each) { return each.second.is_event; };
  std::erase_if(known, is_event);
  const auto events = static_cast<std::size_t>(std::ranges::count_if(confirmed_, is_event));
  const auto has_state = [&](const char* state) {
    return std::ranges::any_of(confirmed_,
                               [&](const auto& each) { return each.second.state == state; });
  };
  const Changes changes{causes_not_in(unsent_, {}), causes_not_in(known, confirmed_),
                        confirmed_.size() - events, has_state("other_owner"),
                        has_state("postponed")};
  const Clock::Time now = BootClock::now();
  if (changes.started.empty() && changes.ended.empty() && fault_.empty()) return;
  const bool is_all_clear = changes.open == 0 && std::ranges::none_of(unsent_, is_event);
  if (is_all_clear && std::ranges::any_of(databases_, &Attention::is_in_doubt)) return;
  if (now < next_attempt_ || quota_spent_until_ > now + (message_burst - 1) * message_period)
    return;
  const HttpAnswer answer =
      post_message(options_.url, options_.watcher, changes, stop_.get_token());
  fault_ = answer.fault;
  if (fault_.empty()) {
    announced_ = confirmed_;
    unsent_.clear();
    quota_spent_until_ = std::max(quota_spent_until_, now) + message_period;
    if (std::exchange(failures_, 0) > 0) log::info("notifications are delivered again");
    return;
  }
  if (failures_ == 0 && !stop_.stop_requested()) {
    log::warn("could not deliver a notification, and will retry: {}", fault_);
  }
  constexpr int doublings_max = 6;
  const Clock::Length backoff = std::min<Clock::Length>(
      options_.period * (1 << std::min(failures_++, doublings_max)), 5 * message_period);
  next_attempt_ = BootClock::now() +
                  std::max<Clock::Length>(backoff, std::min(answer.retry_after, retry_after_max));
}

}  // namespace ql3::cli::notify
