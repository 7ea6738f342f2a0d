#include "cli/watch/bridge/pulses.hpp"

#include <vector>

#include <fmt/format.h>

#include "cli/log.hpp"

namespace ql3::cli::watch {

namespace {

// A damaged preset must not fill the server's log.
constexpr Clock::Length pulse_retry_pause = std::chrono::minutes(1);

}  // namespace

std::map<std::string, std::string> Pulses::read(Remote& queue,
                                                const std::map<std::string, Source>& sources) {
  std::map<std::string, std::vector<const Source*>> by_owner;
  for (const auto& [kind, source] : sources) {
    if (!source.pulse.empty() && BootClock::now() >= resumes_[kind]) {
      by_owner[source.owner].push_back(&source);
    }
  }
  std::map<std::string, std::string> pulses;
  for (const auto& [owner, group] : by_owner) {
    std::string query;
    for (const Source* source : group) {
      query += fmt::format("{} {}()", query.empty() ? "SELECT" : ",", source->pulse);
    }
    Recurring call;
    call.add(query);
    try {
      const Result row = queue.call(*group.front(), call);
      for (std::size_t at = 0; at < group.size(); ++at) {
        const Parameter pulse = row.optional_text(0, static_cast<int>(at));
        if (pulse) pulses.emplace(group[at]->kind, *pulse);
      }
    } catch (const StoreError& error) {
      log::write(log::Rank::debug, "could not read the pulse: " + failure_reason(error));
      if (error.sqlstate().empty()) break;
      for (const Source* source : group) {
        resumes_[source->kind] = BootClock::now() + pulse_retry_pause;
      }
    }
  }
  return pulses;
}

}  // namespace ql3::cli::watch
