#include "cli/findings/shared_wrappers.hpp"

#include <algorithm>
#include <map>
#include <set>

#include <fmt/format.h>

#include "cli/base/database_in_use.hpp"
#include "cli/presets/quoting.hpp"
#include "cli/base/remedy.hpp"

namespace ql3::cli::findings {

std::vector<Finding> examine_deserted_queues(std::span<const SupervisedFleet> queues) {
  struct Kinds {
    std::vector<std::string> served;
    std::vector<std::string> registered;
  };
  std::map<std::string, Kinds> by_worker;
  for (const SupervisedFleet& queue : queues) {
    const Fleet& fleet = queue.fleet;
    if (!queue.running.empty()) continue;
    if (!fleet.takers.empty()) {
      const std::string& name = fleet.takers.front().name;
      by_worker[tag_in(name).empty() ? name : tag_in(name)].served.push_back(queue.kind);
    } else if (!fleet.wrappers.empty()) {
      by_worker[std::ranges::min_element(fleet.wrappers, {}, &Wrapper::age)->tag]
          .registered.push_back(queue.kind);
    }
  }
  std::vector<Finding> found;
  for (const auto& [worker, kinds] : by_worker) {
    const std::vector<std::string>& its = kinds.served.empty() ? kinds.registered : kinds.served;
    Finding finding =
        advisory(warning("no_worker", "its last known worker has gone",
                         "start a worker, unless this queue's workers run only on demand"));
    if (its.size() == 1) {
      finding.kind = its.front();
    } else {
      finding.text = fmt::format("the last known worker of {} queues has gone", its.size());
      finding.fix = "start a worker, unless their workers run only on demand";
    }
    found.push_back(std::move(finding));
  }
  return found;
}

// A new tenant is easily forgotten in a wrapper's --schema.
void report_missed_queues(std::span<const SupervisedFleet> queues, std::vector<Finding>& findings) {
  std::map<std::string, const Wrapper*> live;
  for (const SupervisedFleet& queue : queues) {
    for (const Wrapper& each : queue.fleet.wrappers) {
      if (each.is_live) live.try_emplace(each.tag, &each);
    }
  }
  for (const SupervisedFleet& queue : queues) {
    std::set<std::string> seen;
    for (const Wrapper& each : queue.fleet.wrappers) seen.insert(each.tag);
    for (const Taker& taker : queue.fleet.takers) {
      const auto known = live.find(tag_in(taker.name));
      if (known == live.end() || !seen.insert(known->first).second) continue;
      const Wrapper& wrapper = *known->second;
      const std::string name = fmt::format("{}:{}", wrapper.host, wrapper.pid);
      std::erase_if(findings, [&](const Finding& each) {
        return each.severity == Severity::ok && each.kind == queue.kind &&
               (each.subject == wrapper.host || each.subject == name);
      });
      findings.push_back(
          {Severity::fail, "wrapper_elsewhere", queue.kind, name,
           "took jobs, but its wrapper has registered only with other queues",
           fmt::format("add --schema {} to its ql3 run", quoted_for_shell(queue.fleet.schema))});
    }
  }
}

std::vector<Finding> examine_unused_queues(std::span<const SupervisedFleet> queues,
                                           const ServedQueues& served) {
  struct Registrations {
    std::size_t queues = 0;
    std::set<std::string> schemas;
    std::set<std::string> used_schemas;
  };
  std::map<std::string, Registrations> by_tag;
  for (const SupervisedFleet& queue : queues) {
    for (const Wrapper& wrapper : queue.fleet.wrappers) {
      if (!wrapper.is_live) continue;
      Registrations& its = by_tag[wrapper.tag];
      ++its.queues;
      its.schemas.insert(queue.fleet.schema);
      if (served.has(wrapper.tag, queue.kind)) its.used_schemas.insert(queue.fleet.schema);
    }
  }
  std::int64_t wrappers = 0;
  std::size_t most = 0;
  for (const auto& [tag, its] : by_tag) {
    if (its.queues <= queues_without_advice_max ||
        its.schemas.size() <= std::max<std::size_t>(its.used_schemas.size(), 1))
      continue;
    ++wrappers;
    most = std::max(most, its.queues);
  }
  if (wrappers == 0) return {};
  return {advisory(warning(
      "many_queues",
      fmt::format("{} registered with {} queues, and each queue costs the server memory and CPU "
                  "time, used or not",
                  wrappers == 1 ? "a wrapper is" : fmt::format("{} wrappers are", wrappers), most),
      schema_option_advice))};
}

ServedQueues::ServedQueues(std::span<const SupervisedFleet> queues, bool has_unread_queue)
    : only_kind_(queues.size() == 1 && !has_unread_queue ? queues.front().kind : "") {
  for (const SupervisedFleet& queue : queues) {
    for (const Taker& taker : queue.fleet.takers) kinds_[tag_in(taker.name)].insert(queue.kind);
    for (const oncall::JobGroup& jobs : queue.running)
      kinds_[tag_in(jobs.worker.facts.incarnation)].insert(queue.kind);
  }
}

std::set<std::string> ServedQueues::by(const std::string& tag) const {
  const auto found = kinds_.find(tag);
  return found == kinds_.end() ? std::set{only_kind_} : found->second;
}

}  // namespace ql3::cli::findings
