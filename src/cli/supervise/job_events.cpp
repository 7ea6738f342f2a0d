#include "cli/supervise/job_events.hpp"

#include <string_view>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/job_type.hpp"
#include "client/worker/worker.hpp"
#include "core/names.hpp"

namespace ql3::cli {

namespace {

std::string logged_job_name(const TargetReport& report, const JobFacts& facts) {
  const bool needs_noun = report.kind != "job" && report.kind != dispatch_kind;
  const std::string type = job_type_of(facts.columns);
  return fmt::format("{}{} {}{}", report.kind, needs_noun ? " job" : "", report.id,
                     type.empty() ? "" : " (" + type + ")");
}

// The note without the verdict that it begins with, and with `separator` before it unless empty.
std::string probe_reason(const TargetReport& report, std::string_view separator = ": ") {
  std::string_view reason = report.note;
  if (reason == report.verdict) return {};
  if (reason.starts_with(report.verdict + ": ")) reason.remove_prefix(report.verdict.size() + 2);
  return fmt::format("{}{}", separator, reason);
}

std::string wrapped_worker_name(const JobFacts& facts) {
  const Worker worker = worker_of_columns(facts.columns);
  const std::string& host = worker.wrapper_host.empty() ? worker.host : worker.wrapper_host;
  return host.empty() ? worker.incarnation : "on " + host;
}

std::string cause_of_loss(const TargetReport& report, const JobFacts& facts) {
  // Most evidence is not from "ql3 run", and parsing all of it would slow down recovery.
  if (facts.evidence.contains(R"("incarnation":"ql3:)")) {
    const auto evidence = nlohmann::json::parse(facts.evidence, nullptr, false);
    const std::string worker = "its worker " + wrapped_worker_name(facts);
    const char* const shutdown = evidence.contains("shutdown") ? " was shut down, and" : "";
    if (evidence.contains("signal")) {
      return fmt::format("{}{} was killed by signal {}", worker, shutdown,
                         evidence["signal"].dump());
    }
    if (evidence.contains("exit_status")) {
      return fmt::format("{}{} exited with status {}", worker, shutdown,
                         evidence["exit_status"].dump());
    }
    if (evidence.contains("presumption") && evidence["presumption"].is_string()) {
      return fmt::format(
          "{} {}{}", worker, evidence.value("presumption", ""),
          evidence.contains("shutdown") ? "; it was shut down by a stop signal" : "");
    }
    return fmt::format("{} is gone{}", worker, probe_reason(report));
  }
  return "its worker is gone" + probe_reason(report);
}

std::string describe_recovery(const std::string& job, const std::string& cause, JobFate fate) {
  switch (fate) {
    case JobFate::requeued: return fmt::format("requeued {}: {}", job, cause);
    case JobFate::delayed: return fmt::format("requeued {} with a retry delay: {}", job, cause);
    case JobFate::failed: return fmt::format("{} failed and will not run again: {}", job, cause);
    case JobFate::cancelled:
      return fmt::format("{} was cancelled and will not run again: {}", job, cause);
    case JobFate::waiting:
    case JobFate::unreported: break;
  }
  return fmt::format("recovered {}: {}", job, cause);
}

std::string describe_retry(const std::string& job, const TargetReport& report) {
  if (report.verdict == to_text(Verdict::running)) {
    return fmt::format("{} is alive{}", job, probe_reason(report));
  }
  if (report.verdict == to_text(Verdict::unknown)) {
    // The sentence already says what this code means. The history and the JSON report keep it.
    constexpr std::string_view code = ": identity_unverifiable";
    std::string reason = probe_reason(report);
    if (reason.starts_with(code)) reason.erase(0, code.size());
    return fmt::format("cannot tell whether {} is alive, and will check again{}", job, reason);
  }
  return fmt::format("could not recover {}, and will try again: {}", job, report.note);
}

}  // namespace

std::string presumption_rule_in(const std::string& evidence) {
  if (!evidence.contains("presumed")) return {};  // spares most jobs the parsing
  const auto facts = nlohmann::json::parse(evidence, nullptr, false);
  if (!facts.contains("ended") || facts["ended"] != "presumed") return {};
  return facts.contains("rule") && facts["rule"].is_string() ? facts["rule"].get<std::string>()
                                                             : "unstated";
}

std::string describe_job_event(const TargetReport& report, const JobFacts& facts) {
  const std::string job = logged_job_name(report, facts);
  switch (report.end) {
    case TargetEnd::concluded:
      if (report.kind == dispatch_kind) {
        return fmt::format("recorded the outcome of {}: {}", job, report.note);
      }
      return describe_recovery(job, cause_of_loss(report, facts), facts.fate);
    case TargetEnd::retry: return describe_retry(job, report);
    case TargetEnd::resolved: return fmt::format("marked {} as resolved: {}", job, report.note);
    case TargetEnd::manual:
      return fmt::format("parked {} until an operator releases it{}", job, probe_reason(report));
    case TargetEnd::stale:
      if (facts.fate == JobFate::waiting) return job + " waits for another job that died with it";
      if (report.kind == dispatch_kind) {
        return fmt::format(
            "did not record the outcome of {}, because its action may still take effect or the "
            "attempt has changed: {}",
            job, report.note);
      }
      return fmt::format("discarded an outdated check of {}: {}", job, report.note);
    case TargetEnd::fenced: return fmt::format("lost the claim on {}: {}", job, report.note);
    case TargetEnd::given_back:
      return fmt::format("released the claim on {}: {}", job, report.note);
    case TargetEnd::left: return fmt::format("the claim on {} will expire: {}", job, report.note);
    case TargetEnd::failed: break;
  }
  return fmt::format("could not store the result for {}: {}", job, report.note);
}

}  // namespace ql3::cli
