#include "cli/supervise/notify/deliverer.hpp"

#include <algorithm>
#include <chrono>
#include <system_error>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/command.hpp"
#include "cli/base/log.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/queue_db/remote.hpp"

namespace ql3::cli::notify {

namespace {

constexpr int first_deliveries_max = 8;
constexpr int repeated_deliveries_max = 4;
// Beyond the receiver's time limit, for storing the result.
constexpr Clock::Length lease_margin = std::chrono::seconds(5);
constexpr std::size_t delivery_fault_max = 500;

constexpr const char* exchange_query =
    "SELECT * FROM @home@.@prefix@_exchange_events(@results@::jsonb, {}, {}, interval '{} ms')";

}  // namespace

Deliverer::Deliverer(Receiver receiver, DeliveryOptions options)
    : receiver_(std::move(receiver)),
      options_(std::move(options)),
      reader_(connection_to({options_.queue_dsn}, "ql3 on-recovery")),
      thread_(std::async(std::launch::async, &Deliverer::run, this)) {}

Deliverer::~Deliverer() { stop_.request_stop(); }

void Deliverer::drain(const std::stop_token& cancel) {
  std::unique_lock lock(mutex_);
  must_drain_ = true;
  changed_.notify_all();
  changed_.wait(lock, cancel, [this] { return !must_drain_; });
}

bool Deliverer::stop() {
  stop_.request_stop();
  return thread_.wait_for(std::chrono::seconds(2)) == std::future_status::ready;
}

void Deliverer::run() {
  const std::stop_token stop = stop_.get_token();
  auto next_look = std::chrono::steady_clock::now();
  std::unique_lock lock(mutex_);
  while (!stop.stop_requested()) {
    const bool drains = must_drain_;
    const bool every_queue = drains || std::chrono::steady_clock::now() >= next_look;
    has_results_ = false;
    lock.unlock();
    // Retries that keep failing would never let the run end.
    const bool is_exchanged =
        exchange_all(every_queue, drains && has_failed_ ? Wanted::new_events : Wanted::all);
    if (every_queue) next_look = std::chrono::steady_clock::now() + options_.period;
    lock.lock();
    if (drains && (!is_exchanged || deliveries_.empty())) {
      must_drain_ = false;
      changed_.notify_all();
    }
    changed_.wait_until(lock, stop, next_look,
                        [&] { return has_results_ || (must_drain_ && !drains); });
  }
  lock.unlock();
  for (const Delivery& delivery : deliveries_) delivery.thread.wait();
  if (!deliveries_.empty()) exchange_all(false, Wanted::none);
}

// Returns false after an error. The results of deliveries are then kept for the next call.
bool Deliverer::exchange_all(bool every_queue, Wanted wanted) {
  inspect::QueueSnapshot detected;
  std::vector<const presets::Queue*> queues;
  try {
    detected = reader_.queues();
    for (const presets::Queue& queue : detected) {
      const auto& kinds = options_.kinds;
      if (!queue.settings.has_outbox) continue;
      if (kinds.empty() || std::ranges::count(kinds, queue.settings.kind) > 0) {
        queues.push_back(&queue);
      }
    }
  } catch (const std::exception& error) {
    log::warn("cannot look for events: {}", watch::failure_reason(error));
    return false;
  }
  std::erase_if(deliveries_, [&](const Delivery& each) {
    return std::ranges::none_of(
        queues, [&](const presets::Queue* queue) { return queue->settings.kind == each.kind; });
  });

  bool is_exchanged = true;
  ++first_queue_;
  for (std::size_t at = 0; at < queues.size(); ++at) {
    const presets::Queue& queue = *queues[(first_queue_ + at) % queues.size()];
    const std::string& kind = queue.settings.kind;
    if (!every_queue && std::ranges::count(deliveries_, kind, &Delivery::kind) == 0) continue;
    try {
      exchange(queue, wanted);
    } catch (const std::exception& error) {
      log::warn("{}: cannot read the outbox: {}", kind, watch::failure_reason(error));
      is_exchanged = false;
    }
  }
  return is_exchanged;
}

void Deliverer::exchange(const presets::Queue& queue, Wanted wanted) {
  const std::string& kind = queue.settings.kind;
  // After a detach, another role could create objects of the same names.
  const bool has_outbox = reader_.has_table(queue, "outbox");
  std::list<Delivery> ended;
  {
    const std::lock_guard lock(mutex_);
    for (auto next = deliveries_.begin(); next != deliveries_.end();) {
      const auto each = next++;
      if (each->kind == kind && each->has_ended) ended.splice(ended.end(), deliveries_, each);
    }
  }
  if (!has_outbox) return;

  nlohmann::json results = nlohmann::json::array();
  for (const Delivery& each : ended) {
    nlohmann::json& result = results.emplace_back();
    result = {{"event", each.event}, {"try", each.attempt}};
    if (!each.fault.empty()) result["error"] = each.fault;
  }
  const auto lease = std::chrono::ceil<Milliseconds>(options_.timeout + lease_margin);
  const std::string query =
      fmt::format(exchange_query, wanted == Wanted::none ? 0 : room_for(false),
                  wanted == Wanted::all ? room_for(true) : 0, lease.count());
  nlohmann::json leased;
  try {
    leased =
        reader_.changed_rows(queue, query, {{"results", presets::sql_literal(results.dump())}});
  } catch (const StoreError&) {
    deliveries_.splice(deliveries_.end(), ended);
    throw;
  }
  for (const Delivery& each : ended) note_fault(each);
  for (const nlohmann::json& row : leased) start(kind, row);
}

// A result that the database has not taken yet holds up no event of another queue.
int Deliverer::room_for(bool retries) const {
  const auto used = std::ranges::count_if(deliveries_, [&](const Delivery& each) {
    return (each.attempt > 1) == retries &&
           each.thread.wait_for(std::chrono::seconds(0)) != std::future_status::ready;
  });
  return (retries ? repeated_deliveries_max : first_deliveries_max) - static_cast<int>(used);
}

void Deliverer::start(const std::string& kind, const nlohmann::json& row) {
  Delivery& delivery = deliveries_.emplace_back();
  delivery.kind = kind;
  delivery.event = inspect::text_of(row, "event_id");
  delivery.attempt = inspect::number_of(row, "try").value_or(0);
  if (delivery.attempt == 1 && inspect::number_of(row, "dropped") > 0) {
    log::warn("{}: the outbox was full, and has dropped undelivered events", kind);
  }
  const auto deliver = [this, &delivery, line = inspect::text_of(row, "message")] {
    std::string fault = receiver_.deliver(line, options_.timeout, stop_.get_token());
    // The server's encoding may lack other characters.
    std::ranges::replace_if(
        fault, [](unsigned char each) { return each < ' ' || each > '~'; }, '?');
    const std::lock_guard lock(mutex_);
    delivery.fault = fault.substr(0, delivery_fault_max);
    delivery.has_ended = has_results_ = true;
    changed_.notify_all();
  };
  try {
    delivery.thread = std::async(std::launch::async, deliver);
  } catch (const std::system_error&) {
    deliveries_.pop_back();  // its lease expires
    throw;
  }
}

// An outage of the receiver fails every event, so this logs one failure in a minute.
void Deliverer::note_fault(const Delivery& delivery) {
  if (delivery.fault.empty()) return;
  has_failed_ = true;
  if (stop_.stop_requested() || BootClock::now() < quiet_until_) return;
  quiet_until_ = BootClock::now() + std::chrono::minutes(1);
  log::warn("{}: could not deliver event {}, and will retry: {}", delivery.kind, delivery.event,
            delivery.fault);
}

}  // namespace ql3::cli::notify
