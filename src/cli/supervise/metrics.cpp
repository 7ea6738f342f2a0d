#include "cli/supervise/metrics.hpp"

#include <map>
#include <stdexcept>
#include <vector>

#include <fmt/format.h>
#include <prometheus/counter.h>
#include <prometheus/exposer.h>
#include <prometheus/family.h>
#include <prometheus/gauge.h>
#include <prometheus/registry.h>

#include "cli/base/log.hpp"
#include "cli/supervise/job_metrics.hpp"

namespace ql3::cli {

namespace {

using Counters = prometheus::Family<prometheus::Counter>;
using Gauges = prometheus::Family<prometheus::Gauge>;

Counters& counters(prometheus::Registry& in, const char* name, const char* help) {
  return prometheus::BuildCounter().Name(name).Help(help).Register(in);
}

Gauges& gauges(prometheus::Registry& in, const char* name, const char* help) {
  return prometheus::BuildGauge().Name(name).Help(help).Register(in);
}

}  // namespace

struct Metrics::Registered {
  explicit Registered(const std::string& address)
      : server({"listening_ports", address, "num_threads", "1"}) {
    gauges(*registry, "ql3_start_timestamp_seconds", "When this process began to serve metrics")
        .Add({})
        .SetToCurrentTime();
    server.RegisterCollectable(registry);
  }

  std::shared_ptr<prometheus::Registry> registry = std::make_shared<prometheus::Registry>();
  Counters& passes = counters(*registry, "ql3_passes_total", "Passes, by result");
  Counters& targets = counters(*registry, "ql3_targets_total", "Claims that ended, by outcome");
  Counters& verdicts = counters(*registry, "ql3_verdicts_total", "Probe responses, by verdict");
  Counters& presumed = counters(*registry, "ql3_presumed_total",
                                "Jobs recovered because their worker was presumed dead, by rule");
  Counters& fenced =
      counters(*registry, "ql3_fenced_total",
               "Lost claims: late = expired by the local clock, refused = rejected by the server");
  Counters& errors =
      counters(*registry, "ql3_store_errors_total", "Passes affected by a database error");
  Gauges& safe = gauges(*registry, "ql3_safe", "1 when the last pass found nothing left to do");
  Gauges& remaining = gauges(*registry, "ql3_remaining", "Jobs remaining after the last pass");
  Gauges& failed =
      gauges(*registry, "ql3_failed", "Database errors and unreadable sources in the last pass");
  Gauges& has_more =
      gauges(*registry, "ql3_has_more", "1 when there are more jobs than one pass reads");
  Gauges& last = gauges(*registry, "ql3_last_pass_timestamp_seconds", "When the last pass ended");
  // Last: it stops before what it serves is gone.
  prometheus::Exposer server;
};

std::unique_ptr<Metrics::Registered> Metrics::listen_on(const std::string& address) {
  try {
    return std::make_unique<Registered>(address);
  } catch (const std::exception&) {
    throw std::invalid_argument(fmt::format("cannot listen on \"{}\" for metrics", address));
  }
}

void Metrics::try_address(const std::string& address) { listen_on(address); }

Metrics::Metrics(const std::string& address, const std::vector<std::string>& dsns,
                 const std::vector<std::string>& queue_dsns,
                 const findings::ExaminerOptions& examining)
    : jobs_(std::make_shared<JobMetrics>(dsns, queue_dsns, examining)),
      registered_(listen_on(address)) {
  registered_->server.RegisterCollectable(jobs_);
  for (const int port : registered_->server.GetListeningPorts()) {
    log::info("metrics on port {}", port);
  }
}

Metrics::~Metrics() = default;

bool Metrics::stop() {
  registered_.reset();
  return jobs_->finish_reads();
}

void Metrics::count(int cell, const PassReport& report, const Presumptions& presumed) {
  Registered& to = *registered_;
  const std::string number = std::to_string(cell);
  to.passes.Add({{"cell", number}, {"end", report.safe ? "safe" : "not_safe"}}).Increment();
  // Both causes from the first pass on: an absent series reads like an unknown number.
  for (const char* const cause : {"late", "refused"}) {
    to.fenced.Add({{"cell", number}, {"cause", cause}}).Increment(0);
  }
  for (const TargetReport& one : report.targets) {
    to.targets
        .Add({{"cell", number}, {"kind", one.kind}, {"outcome", std::string(to_text(one.end))}})
        .Increment();
    if (!one.verdict.empty()) {
      to.verdicts.Add({{"cell", number}, {"kind", one.kind}, {"verdict", one.verdict}}).Increment();
    }
    const auto rule = presumed.find({one.kind, one.id});
    if (one.end == TargetEnd::concluded && rule != presumed.end()) {
      to.presumed.Add({{"cell", number}, {"kind", one.kind}, {"rule", rule->second}}).Increment();
    }
    if (one.end == TargetEnd::fenced) {
      to.fenced.Add({{"cell", number}, {"cause", one.late ? "late" : "refused"}}).Increment();
    }
  }
  if (report.error) {
    to.errors.Add({{"cell", number}, {"code", std::string(to_text(report.error->code()))}})
        .Increment();
  }
  to.safe.Add({{"cell", number}}).Set(report.safe ? 1 : 0);
  to.remaining.Add({{"cell", number}}).Set(report.remaining);
  to.failed.Add({{"cell", number}}).Set(report.failed);
  to.has_more.Add({{"cell", number}}).Set(report.has_more ? 1 : 0);
  to.last.Add({{"cell", number}}).SetToCurrentTime();
}

}  // namespace ql3::cli
