// Posts a message when something starts or stops needing attention.
#pragma once

#include <future>
#include <list>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/supervise/notify/message.hpp"

namespace ql3::cli::notify {

struct NotifyOptions {
  std::string url;  // a secret
  std::string watcher;
  std::vector<std::string> control_dsns;  // may be empty
  std::vector<std::string> queue_dsns;    // in the same order
  std::vector<std::string> kinds;
  findings::ExaminerOptions examining;
  Clock::Length period{};
};

// It has a thread and connections of its own, so that a slow receiver cannot delay recovery.
class Notifier {
 public:
  explicit Notifier(NotifyOptions options);
  ~Notifier() { stop_.request_stop(); }
  Notifier(const Notifier&) = delete;
  Notifier& operator=(const Notifier&) = delete;

  // Later checks also read the extension in the queues' databases.
  void add_extension();

  // False if a read hangs, and would block the destructor.
  bool stop();

 private:
  void run();
  void observe();
  void deliver();

  const NotifyOptions options_;
  std::list<Attention> databases_;
  Causes confirmed_;
  Causes unsent_;     // includes what has ended before it could be sent
  Causes announced_;  // what the receiver knows
  Clock::Time quota_spent_until_;
  Clock::Time next_attempt_;
  int failures_ = 0;
  std::string fault_;  // of the latest message
  std::stop_source stop_;
  std::future<void> thread_;
};

}  // namespace ql3::cli::notify
