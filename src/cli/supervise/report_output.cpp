#include "cli/supervise/report_output.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "cli/base/output.hpp"

namespace ql3::cli {

std::string pass_summary(const PassReport& report) {
  std::string text =
      fmt::format("checked {} job{}", report.discovered, report.discovered == 1 ? "" : "s");
  const char* separator = ": ";
  for (const auto& [verdict, label] :
       {std::pair(Verdict::running, "alive"), std::pair(Verdict::not_running, "with a dead worker"),
        std::pair(Verdict::unknown, "not verified")}) {
    const auto count = std::ranges::count(report.targets, to_text(verdict), &TargetReport::verdict);
    if (count > 0) text += fmt::format("{}{} {}", std::exchange(separator, ", "), count, label);
  }
  if (report.failed > 0) {
    return fmt::format("{}; {} error{}", text, report.failed, report.failed == 1 ? "" : "s");
  }
  if (report.stopped) return text + "; stopped early";
  return text + (report.safe ? "; no jobs remain" : "; jobs remain");
}

std::string pass_counters(const PassReport& report) {
  return fmt::format("{}discovered={} remaining={} failed={} fenced={} has_more={}{}",
                     report.safe ? "nothing left, " : "", report.discovered, report.remaining,
                     report.failed, report.fenced, report.has_more ? "yes" : "no",
                     report.stopped ? " stopped" : "");
}

std::string pass_json(int cell, int pass, const std::string& owner, const PassReport& report,
                      const Presumptions& presumed) {
  nlohmann::ordered_json json = {
      {"cell", cell},
      {"pass", pass},
      {"owner", owner},
      {"safe", report.safe},
      {"remaining", report.remaining},
      {"failed", report.failed},
      {"discovered", report.discovered},
      {"has_more", report.has_more},
      {"fenced", report.fenced},
      {"stopped", report.stopped},
      {"error", nullptr},
      {"targets", nlohmann::ordered_json::array()},
  };
  if (report.error) {
    json["error"] = {{"code", to_text(report.error->code())},
                     {"sqlstate", report.error->sqlstate()},
                     {"retryable", report.error->retryable()}};
  }
  for (const TargetReport& target : report.targets) {
    json["targets"].push_back({{"kind", target.kind},
                               {"id", target.id},
                               {"verdict", target.verdict},
                               {"outcome", to_text(target.end)},
                               {"listed", target.listed},
                               {"note", target.note}});
    if (const auto rule = presumed.find({target.kind, target.id}); rule != presumed.end()) {
      json["targets"].back()["presumed"] = rule->second;
    }
  }
  return json_text(json);
}

}  // namespace ql3::cli
