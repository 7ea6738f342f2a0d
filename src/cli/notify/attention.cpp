#include "cli/notify/attention.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/doctor/doctor.hpp"
#include "cli/log.hpp"
#include "cli/oncall/overview.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::notify {

namespace {

constexpr const char* finding_place = "doctor";

// The others are among the problems of the overview, or are not this watcher's concern.
bool is_worth_a_message(const doctor::Finding& finding) {
  const auto others = {"no_watcher", "paused",   "unprotected_jobs",
                       "not_set_up", "no_queue", "other_owner"};
  // A stall that looks like a pause must not go unnoticed.
  if (finding.check == "waiting_or_paused") return true;
  return finding.severity == doctor::Severity::fail &&
         std::ranges::find(others, finding.check) == others.end();
}

}  // namespace

Attention::Attention(const ConnectionOptions& control, const ConnectionOptions& queue,
                     std::string name, std::vector<std::string> kinds, std::int64_t max_wait)
    : control_(control),
      queue_(queue),
      facts_(queue),
      key_(name),
      name_(std::move(name)),
      kinds_(std::move(kinds)),
      max_wait_(max_wait) {}

bool Attention::is_watched(const std::string& kind) const {
  return kinds_.empty() || kind == "dispatch" || std::ranges::count(kinds_, kind) > 0;
}

void Attention::add(Causes& causes, const std::string& kind, const std::string& state,
                    const std::string& place, const std::string& text) {
  const std::string key = fmt::format("{}\n{}\n{}\n{}", key_, kind, state, place);
  causes.try_emplace(key, Cause{name_, kind, state, text});
  ++repeats_[key];
}

void Attention::read_problems(Causes& causes) {
  for (const oncall::Problem& problem :
       oncall::read_overview(control_, {.oldest_jobs = 1, .facts = &facts_}).problems) {
    if (!is_watched(problem.kind)) continue;
    add(causes, problem.kind, problem.state, "@" + problem.host,
        fmt::format("{}: {}", problem.title, problem.reason));
  }
}

void Attention::read_findings(Causes& causes) {
  const doctor::Diagnosis diagnosis = doctor::diagnose(queue_, max_wait_);
  name_ = diagnosis.database;
  for (const doctor::Finding& finding : diagnosis.findings) {
    if (!is_worth_a_message(finding)) continue;
    if (finding.check != "unreadable") {
      if (!is_watched(finding.kind)) continue;
      add(causes, finding.kind, finding.check, finding_place,
          fmt::format("{}: {}{}{}", finding.kind, finding.subject,
                      finding.subject.empty() ? "" : ": ", finding.sentence()));
      continue;
    }
    if (!std::exchange(has_warned_, true)) {
      log::warn("notifications omit the checks of ql3 doctor, which {}", finding.sentence());
    }
    // What cannot be seen has not ended.
    for (const auto& [key, cause] : latest_) {
      const bool is_hidden = finding.kind.empty() || cause.kind == finding.kind;
      if (is_hidden && key.ends_with(fmt::format("\n{}", finding_place)))
        causes.emplace(key, cause);
    }
  }
}

const Causes& Attention::read() {
  Causes causes;
  repeats_.clear();
  try {
    read_findings(causes);
    queue_.connection().drop();
    read_problems(causes);
    for (const auto& [key, count] : repeats_) {
      if (count > 1) causes.at(key).text += fmt::format(" (and {} more like it)", count - 1);
    }
    latest_ = std::move(causes);
  } catch (const StoreError& error) {
    add(latest_, {}, "unreachable", {},
        fmt::format("The database cannot be read ({})", error.what()));
  }
  // A role's connections are scarce, and these are idle most of the time.
  control_.drop();
  facts_.disconnect();
  queue_.connection().drop();
  return latest_;
}

}  // namespace ql3::cli::notify
