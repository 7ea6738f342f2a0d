#include "client/supervisor.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "client/base/retry.hpp"
#include "client/pass/claim_page.hpp"
#include "client/pass/pass.hpp"
#include "client/pass/probe_thread.hpp"
#include "client/pass/quota.hpp"
#include "core/limits.hpp"
#include "core/names.hpp"

namespace ql3 {

namespace {

constexpr Clock::Length observe_limit = std::chrono::seconds(10);
constexpr Clock::Length short_page = std::chrono::milliseconds(500);

void check_options(const SupervisorOptions& options, const ProbeRegistry& probes) {
  if (!is_owner(options.owner)) {
    throw std::invalid_argument(fmt::format(
        "owner \"{}\" is not a name of 1 to 128 letters, digits, dots, colons, dashes and "
        "underscores that begins with a letter or digit",
        options.owner.substr(0, 140)));
  }
  const int page_size = options.page_size.value_or(page_size_default);
  if (page_size < page_size_min || page_size > page_size_max) {
    throw std::invalid_argument(fmt::format("page size {} is outside of {} to {}", page_size,
                                            page_size_min, page_size_max));
  }
  constexpr Milliseconds least(lease_min / 1000), most(lease_max / 1000);
  if (options.lease < least || options.lease > most) {
    throw std::invalid_argument(fmt::format("lease {} is outside of {} to {}",
                                            to_text(options.lease), to_text(least), to_text(most)));
  }
  if (options.grace < Milliseconds::zero())
    throw std::invalid_argument("the grace period is negative");
  constexpr Milliseconds longest(retry_delay_max / 1000);
  if (options.recheck < least || options.recheck > longest) {
    throw std::invalid_argument(fmt::format("the recheck interval {} is outside of {} to {}",
                                            to_text(options.recheck), to_text(least),
                                            to_text(longest)));
  }
  if (options.kinds.empty()) throw std::invalid_argument("there is no probe for any kind");
  for (const std::string& kind : options.kinds) {
    const ProbeRegistry::Entry* const entry = probes.find(kind);
    if (entry == nullptr) {
      throw std::invalid_argument(fmt::format("kind \"{}\" has no probe", kind.substr(0, 80)));
    }
    if (entry->timeout >= options.lease - HeldPage::margin) {
      throw std::invalid_argument(fmt::format(
          "the timeout of kind {} is {}: it must be less than the lease of {} minus 250ms", kind,
          to_text(entry->timeout), to_text(options.lease)));
    }
  }
}

}  // namespace

std::string_view to_text(TargetEnd end) noexcept {
  switch (end) {
    case TargetEnd::concluded: return "concluded";
    case TargetEnd::stale: return "stale";
    case TargetEnd::fenced: return "fenced";
    case TargetEnd::given_back: return "given_back";
    case TargetEnd::left: return "left";
    case TargetEnd::failed: return "failed";
    case TargetEnd::resolved:
    case TargetEnd::retry:
    case TargetEnd::manual: break;
  }
  return to_text(static_cast<disposition>(end));
}

RecoverySupervisor::RecoverySupervisor(SupervisorOptions options, Stores stores,
                                       std::shared_ptr<const ProbeRegistry> probes, Tell listener,
                                       Clock& clock)
    : options_(std::move(options)),
      stores_(stores),
      probes_(std::move(probes)),
      listener_(std::move(listener)),
      clock_(clock),
      running_(std::make_shared<RunningProbes>()) {
  if (options_.kinds.empty()) options_.kinds = probes_->kinds();
  check_options(options_, *probes_);
  if (options_.at_most) quota_ = std::make_shared<Quota>(*options_.at_most);
}

void RecoverySupervisor::set_kinds(std::vector<std::string> kinds) {
  SupervisorOptions changed = options_;
  changed.kinds = std::move(kinds);
  check_options(changed, *probes_);
  options_.kinds = std::move(changed.kinds);
}

std::size_t RecoverySupervisor::abandoned_probes() const { return running_->count(); }

PassReport RecoverySupervisor::run_pass(const Shutdown& shutdown) {
  ProbeThreads probes(*probes_, running_);
  return pass(shutdown, probes, options_.page_size.value_or(page_size_default));
}

void RecoverySupervisor::run_passes(const Shutdown& shutdown,
                                    const std::function<bool(const PassReport&)>& goes_on) {
  run_passes(shutdown, goes_on, [] { return std::size_t{0}; });
}

void RecoverySupervisor::run_passes(const Shutdown& shutdown,
                                    const std::function<bool(const PassReport&)>& goes_on,
                                    const std::function<std::size_t()>& backlog) {
  ProbeThreads probes(*probes_, running_);
  int size = options_.page_size.value_or(page_size_default);
  for (bool more = true; more && !shutdown.drain.stop_requested();) {
    if (!options_.page_size) {
      size = std::max(size, static_cast<int>(std::min<std::size_t>(backlog(), page_size_max)));
    }
    const Clock::Time started = clock_.now();
    const PassReport report = pass(shutdown, probes, size);
    more = goes_on(report) && report.discovered == size && report.failed == 0;
    if (!options_.page_size && clock_.now() - started < short_page) {
      size = std::min(2 * size, page_size_max);
    }
  }
}

PassReport RecoverySupervisor::pass(const Shutdown& shutdown, ProbeThreads& probes, int page_size) {
  PassReport report;
  // What is judged while nothing may be put back would only be given back.
  const bool may_claim = !quota_ || !quota_->is_used_up(clock_.now());
  try {
    const Clock::Time started = clock_.now();
    Page page{ClaimToken(""), {}, {}};
    if (may_claim) {
      page = claim_page(stores_.claims, {options_.owner, page_size, options_.lease, options_.kinds},
                        clock_, shutdown.drain);
    }
    stepped();
    report.discovered = static_cast<int>(page.targets.size());
    if (!page.targets.empty()) {
      const PassTools tools{options_, stores_, probes, quota_.get(), listener_, clock_};
      Pass judged(tools, shutdown, std::move(page), started);
      judged.run(report);
    }
  } catch (const StoreError& error) {
    ++report.failed;
    if (!report.error) report.error = error;
  }
  for (const TargetReport& target : report.targets) {
    if (target.end == TargetEnd::failed) {
      ++report.failed;
    } else if (target.listed ||
               (target.end != TargetEnd::concluded && target.end != TargetEnd::resolved)) {
      ++report.remaining;
    }
    if (target.end == TargetEnd::fenced) ++report.fenced;
  }
  report.stopped = shutdown.drain.stop_requested();
  report.has_more = report.discovered == page_size;
  if (!report.stopped) observe(report, shutdown.drain);
  stepped();
  return report;
}

void RecoverySupervisor::stepped() const {
  if (options_.on_step) options_.on_step();
}

void RecoverySupervisor::observe(PassReport& report, std::stop_token stop) {
  try {
    const Observation seen = look_again(
        clock_, stop, [&] { return stores_.candidates.observe(1, kinds(), observe_limit); });
    int listed = 0;
    for (const ObservedTarget& one : seen.rows) {
      if (one.blind()) {
        ++report.failed;
        tell(listener_, Level::warning,
             fmt::format("source {} cannot be read: SQLSTATE {}", one.target.kind,
                         one.detail.value_or("unknown")));
      } else {
        ++listed;
      }
    }
    if (listed > 0) report.remaining = std::max(report.remaining, 1);
    report.has_more = seen.has_more || (report.has_more && listed > 0);
    report.safe = seen.writable && seen.rows.empty() && report.remaining == 0 && report.failed == 0;
  } catch (const StoreError& error) {
    ++report.failed;
    if (!report.error) report.error = error;
  }
}

}  // namespace ql3
