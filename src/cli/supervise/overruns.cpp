#include "cli/supervise/overruns.hpp"

#include <nlohmann/json.hpp>

#include "cli/log.hpp"
#include "cli/output.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

void log_overrun(const std::string& kind, const std::string& text) {
  const auto reply = nlohmann::json::parse(text, nullptr, false);
  const auto field = [&](const char* name) {
    const auto found = reply.find(name);
    return found != reply.end() && found->is_string() ? printable(found->get<std::string>()) : "";
  };
  if (field("result") != "requested") return;
  log::warn("{} {}: the job has overrun --max-runtime; stopping worker {} on {}", kind, field("id"),
            field("worker"), field("host"));
}

}  // namespace

void OverrunCheck::run_if_due(const std::string& kind) {
  KindState& state = kinds_[kind];
  if (kind == "dispatch" || BootClock::now() < state.due) return;
  try {
    log_overrun(kind, stop_overdue_(kind));
    state.failure.clear();
  } catch (const StoreError& error) {
    // Passes report an outage themselves. An extension of release 1.1.0 lacks the function.
    const std::string& failure = error.server().message;
    if (error.sqlstate() != "42883" && !failure.empty() &&
        std::exchange(state.failure, failure) != failure) {
      log::warn("{}: cannot check for jobs that overrun --max-runtime: {}", kind,
                printable(failure));
    }
  }
  state.due = BootClock::now() + interval_;
}

}  // namespace ql3::cli
