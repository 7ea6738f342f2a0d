#include "client/evidence/incarnation/evidence.hpp"

#include <string>

#include <nlohmann/json.hpp>
#include <sys/wait.h>

#include "client/base/text.hpp"

namespace ql3 {

namespace {

// History keeps only the evidence of a conclusion, and `ql3 explain` shows its summary.
ProbeAnswer incarnation_ended(const std::string& reason, nlohmann::json evidence) {
  evidence["summary"] = reason;
  return {Verdict::not_running, Why::none, reason, evidence.dump()};
}

ProbeAnswer observed_wrapper_exit(const std::string& tag, std::optional<int> status) {
  nlohmann::json evidence = {{"incarnation", tag}, {"ended", "exited"}, {"observed", true}};
  std::string reason = "ql3 run observed that worker " + tag + " exited";
  if (status && WIFSIGNALED(*status)) {
    evidence["signal"] = WTERMSIG(*status);
    reason += " on signal " + std::to_string(WTERMSIG(*status));
  } else if (status) {
    evidence["exit_status"] = WEXITSTATUS(*status);
    reason += " with status " + std::to_string(WEXITSTATUS(*status));
  }
  return incarnation_ended(reason, evidence);
}

ProbeAnswer inferred_lease_expiry(const std::string& tag) {
  const nlohmann::json evidence = {{"incarnation", tag}, {"ended", "expired"}, {"observed", false}};
  return incarnation_ended("the lease of worker " + tag +
                               " expired; it is assumed to be dead or frozen, provided that its "
                               "kernel and clock kept running",
                           evidence);
}

}  // namespace

std::optional<Evidence> incarnation_evidence(const Worker& worker) {
  if (worker.incarnation.empty()) return std::nullopt;
  const std::string tag = ascii_text(clean_text(worker.incarnation, 100));
  const std::string& state = worker.incarnation_state;
  if (state == "exited") {
    return Evidence{Sign::wrapper_exit, observed_wrapper_exit(tag, worker.incarnation_status)};
  }
  if (state == "expired") return Evidence{Sign::lease_expired, inferred_lease_expiry(tag)};
  if (state == "running") {
    return Evidence{Sign::lease_held,
                    {Verdict::running, Why::none, "ql3 run holds the lease of worker " + tag, {}}};
  }
  // Both conditions can end by themselves, so neither may lead to parking the job.
  if (state == "lapsed") {
    return Evidence{Sign::none, no_answer("worker " + tag +
                                          " is not renewing its lease and is not released yet; "
                                          "releasing it needs a running ql3 run of the same role")};
  }
  return Evidence{Sign::none, no_answer("worker " + tag +
                                        " is not registered; ql3 run must connect to this database "
                                        "as the worker's role")};
}

}  // namespace ql3
