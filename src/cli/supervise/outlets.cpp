#include "cli/supervise/outlets.hpp"

#include <unistd.h>

#include "cli/base/command.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/log.hpp"

namespace ql3::cli {

findings::ExaminerOptions examiner_options_of(const SuperviseOptions& options) {
  return {.max_wait = options.max_wait.value_or(findings::default_max_wait),
          .lists_shared_queues = options.reports_only,
          .needs_queue = options.reports_only};
}

void leave_behind(const char* what, int code) {
  log::warn("{}", what);
  _exit(code);
}

Outlets::Outlets(const SuperviseOptions& options, Clock::Length delivery_timeout) {
  if (!options.metrics.empty())
    metrics_.emplace(options.metrics, options.dsns, options.queue_dsns, examining(options));
  if (!options.notify.empty() && !options.once && !options.until_converged && !options.dry_run) {
    notifier_.emplace(notify::NotifyOptions{options.notify, options.owner.value_or(default_owner()),
                                            options.dsns, options.queue_dsns, options.kinds,
                                            examining(options), options.recheck});
  }
  if (!options.on_recovery.empty()) {
    deliverer_.emplace(notify::Receiver(options.on_recovery, options.probe_ca),
                       notify::DeliveryOptions{options.queue_dsns.front(), options.kinds,
                                               delivery_timeout, options.interval});
  }
}

findings::ExaminerOptions Outlets::examining(const SuperviseOptions& options) const {
  findings::ExaminerOptions examining = examiner_options_of(options);
  examining.closed_attempts = closed_attempts_;
  return examining;
}

void Outlets::count(int cell, const PassReport& report, const Presumptions& presumed) {
  for (const TargetReport& each : report.targets) {
    if (each.kind == "dispatch" && each.end == TargetEnd::concluded && each.verdict == "unknown")
      closed_attempts_->add(each.id);
  }
  if (metrics_) metrics_->count(cell, report, presumed);
}

void Outlets::add_extension(const SuperviseOptions& options) {
  if (notifier_) notifier_->add_extension();
  if (!metrics_) return;
  if (!metrics_->stop())
    leave_behind("exiting while a read for the metrics is still in progress", unreachable);
  metrics_.emplace(options.metrics, options.dsns, options.queue_dsns, examining(options));
}

void Outlets::stop(int code) {
  if (deliverer_ && !deliverer_->stop())
    leave_behind("exiting while a call for --on-recovery is still in progress", code);
  if (metrics_ && !metrics_->stop())
    leave_behind("exiting while a read for the metrics is still in progress", code);
  if (notifier_ && !notifier_->stop())
    leave_behind("exiting while a read for --notify is still in progress", code);
}

}  // namespace ql3::cli
