// What needs attention in one database, grouped by cause. This folder is --notify.
#pragma once

#include <atomic>
#include <future>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "cli/findings/examiner.hpp"

namespace ql3::cli::notify {

struct Cause {
  std::string database;
  std::string kind;
  std::string state;  // of "ql3 status --json", or a check of "ql3 doctor --json"
  std::string text;
  bool is_event = false;  // it is neither open nor ever resolved
};

// By a key that stays the same for as long as the cause does.
using Causes = std::map<std::string, Cause>;

// It reads on a thread of its own, so that a database that hangs delays no other's alerts.
// Thread rule: one thread at a time.
class Attention {
 public:
  // `control` has the extension, and may be the queue's database. No `kinds` means all.
  Attention(const std::optional<ConnectionOptions>& control, const ConnectionOptions& queue,
            std::string name, std::vector<std::string> kinds,
            const findings::ExaminerOptions& examining);

  // Later checks also read the extension in the queue's database. Any thread may call this.
  void add_extension() { has_extension_ = true; }

  // Starts a check, unless one is in progress. The check also publishes `fault`, which is why the
  // latest message was not delivered, for `fault_life`.
  void start(const std::string& fault, std::chrono::seconds fault_life);

  // Waits for the check in progress, and returns whether there is none any more.
  bool finish(std::chrono::steady_clock::time_point deadline);

  // What two checks in a row have agreed on, and the events.
  Causes confirmed() const { return confirmed_; }
  // Whether no check has ended since start(), or the last one found a cause that the next one has
  // yet to confirm.
  bool is_in_doubt() const;

 private:
  Causes read();
  void add_new_failures(const findings::Finding& finding, Causes& causes);
  void add_postponed(const findings::Finding& finding, Causes& causes);
  void publish(const std::string& fault, std::chrono::seconds life);

  std::optional<Connection> control_;
  std::atomic<bool> has_extension_ = false;
  oncall::QueueFacts queue_;
  findings::Examiner examiner_;
  const std::string key_;
  std::string name_;
  const std::vector<std::string> kinds_;
  std::optional<Connection> fault_session_;
  bool has_fault_row_ = false;
  bool has_warned_ = false;
  bool is_current_ = false;                                       // a check has ended since start()
  std::map<std::string, std::set<oncall::GivenUpJob>> given_up_;  // by kind, as last listed
  struct Postponed {
    std::map<std::string, std::string> starts;  // by ID, as last listed
    std::size_t announcements = 0;
  };
  std::map<std::string, Postponed> postponed_;  // by kind
  Causes previous_;
  Causes confirmed_;
  std::future<Causes> pending_;
};

}  // namespace ql3::cli::notify
