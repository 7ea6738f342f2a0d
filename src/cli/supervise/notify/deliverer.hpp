// Passes the events of the queues' outboxes to a receiver; see queues/common/outbox.sql.
#pragma once

#include <condition_variable>
#include <future>
#include <list>
#include <cstdint>
#include <mutex>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/oncall/inspect/reader.hpp"
#include "cli/supervise/notify/receiver.hpp"

namespace ql3::cli::notify {

struct DeliveryOptions {
  std::string queue_dsn;
  std::vector<std::string> kinds;  // empty: all
  Clock::Length timeout{};         // of one delivery
  Clock::Length period{};          // between two looks at an idle outbox
};

// It has threads and a connection of its own, so that a slow receiver cannot delay recovery.
class Deliverer {
 public:
  Deliverer(Receiver receiver, DeliveryOptions options);
  ~Deliverer();
  Deliverer(const Deliverer&) = delete;
  Deliverer& operator=(const Deliverer&) = delete;
  Deliverer(Deliverer&&) = delete;
  Deliverer& operator=(Deliverer&&) = delete;

  // Tries the events that are due, unless `cancel` is requested first. For a run that is about to
  // end.
  void drain(const std::stop_token& cancel);
  // False if the database hangs, and would block the destructor.
  bool stop();

 private:
  struct Delivery {
    std::string kind;
    std::string event;
    std::int64_t attempt = 0;
    bool has_ended = false;  // guarded by mutex_, as is `fault`
    std::string fault;
    std::future<void> thread;
  };

  enum class Wanted : std::uint8_t { none, new_events, all };

  void run();
  bool exchange_all(bool every_queue, Wanted wanted);
  void exchange(const presets::Queue& queue, Wanted wanted);
  void start(const std::string& kind, const nlohmann::json& row);
  void note_fault(const Delivery& delivery);
  [[nodiscard]] int room_for(bool retries) const;

  const Receiver receiver_;
  const DeliveryOptions options_;
  inspect::QueueReader reader_;
  std::size_t first_queue_ = 0;  // the queues take turns at the free threads
  bool has_failed_ = false;
  Clock::Time quiet_until_;

  std::mutex mutex_;
  std::condition_variable_any changed_;
  bool has_results_ = false;
  bool must_drain_ = false;
  std::stop_source stop_;
  std::list<Delivery> deliveries_;  // until the database has their results
  std::future<void> thread_;
};

}  // namespace ql3::cli::notify
