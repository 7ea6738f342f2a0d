// What a supervisor or a reporting watcher tells others: --metrics, --notify and --on-recovery.
#pragma once

#include "cli/supervise/notify/deliverer.hpp"
#include "cli/supervise/notify/notifier.hpp"
#include "cli/supervise/metrics.hpp"
#include "cli/supervise/options.hpp"

namespace ql3::cli {

findings::ExaminerOptions examiner_options_of(const SuperviseOptions& options);

// Exits at once, because nothing may be destroyed under a thread that still runs.
[[noreturn]] void leave_behind(const char* what, int code);

class Outlets {
 public:
  // Starts those that the options ask for. Throws std::invalid_argument.
  Outlets(const SuperviseOptions& options, Clock::Length delivery_timeout);

  void count(int cell, const PassReport& report, const Presumptions& presumed);
  // For a reporter that has started without the extension. `options` now has it in `dsns`.
  void add_extension(const SuperviseOptions& options);
  // Tries the events that are due, for a run that ends by itself.
  void drain(const std::stop_token& cancel) {
    if (deliverer_) deliverer_->drain(cancel);
  }
  // If one of them hangs, the process exits with this code.
  void stop(int code);

 private:
  findings::ExaminerOptions examining(const SuperviseOptions& options) const;

  const std::shared_ptr<findings::ClosedAttempts> closed_attempts_ =
      std::make_shared<findings::ClosedAttempts>();
  std::optional<Metrics> metrics_;
  std::optional<notify::Notifier> notifier_;
  std::optional<notify::Deliverer> deliverer_;
};

}  // namespace ql3::cli
