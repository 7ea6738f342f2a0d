#include "cli/watch/bridge/pulses.hpp"

#include <algorithm>
#include <utility>

#include <fmt/format.h>

#include "cli/base/log.hpp"

namespace ql3::cli::watch {

namespace {

// A damaged preset must not fill the server's log.
constexpr Clock::Length pulse_retry_pause = std::chrono::minutes(1);

}  // namespace

Pulses::ByKind Pulses::read() {
  pulses_ = call(&Source::pulse);
  // A worker of River or Oban that has no wrapper leaves no record.
  std::erase_if(empty_, [&](const std::string& kind) { return !pulses_.contains(kind); });
  vacancies_.reset();
  turn_ = empty_.empty() ? "" : empty_.front();
  return pulses_;
}

bool Pulses::is_vacant(const std::string& kind) {
  if (kind == turn_ || std::ranges::count(empty_, kind) == 0) return false;
  if (!vacancies_) vacancies_ = call(&Source::is_vacant);
  return (*vacancies_)[kind] == "t";
}

void Pulses::note_empty(const std::string& kind) {
  if (pulses_.contains(kind)) empty_.push_back(kind);
}

Pulses::ByKind Pulses::call(std::string Source::*function) {
  std::map<std::pair<std::string, std::string>, std::vector<const Source*>> groups;
  for (const auto& [kind, source] : sources_) {
    // After a failure each kind is asked alone, so that a detached one keeps no other from resting.
    const bool has_failed = resumes_.contains(kind);
    if (source.pulse.empty() || (has_failed && BootClock::now() < resumes_[kind])) continue;
    groups[{source.owner, has_failed ? kind : ""}].push_back(&source);
  }
  ByKind values;
  for (const auto& [key, group] : groups) {
    std::string query;
    Scope scope = Scope::shared(*group.front());
    for (const Source* source : group) {
      scope.add(*source);
      query += fmt::format("{} {}()", query.empty() ? "SELECT" : ",", source->*function);
    }
    Recurring statement;
    statement.add(query);
    try {
      const Result row = queue_.call(scope, statement);
      for (std::size_t at = 0; at < group.size(); ++at) {
        const Parameter value = row.optional_text(0, static_cast<int>(at));
        resumes_.erase(group[at]->kind);
        if (value) values.emplace(group[at]->kind, *value);
      }
    } catch (const StoreError& error) {
      log::write(log::Rank::debug, "could not read the pulse: " + failure_reason(error));
      if (error.sqlstate().empty()) break;
      const Clock::Length pause = group.size() == 1 ? pulse_retry_pause : Clock::Length();
      for (const Source* source : group) resumes_[source->kind] = BootClock::now() + pause;
    }
  }
  return values;
}

}  // namespace ql3::cli::watch
