#include "client/compat/line_probe.hpp"

#include <utility>

#include "client/clock.hpp"

namespace ql3 {

namespace {

// The blank line is offered again after this many calls, so that one transient failure does not
// cost a batch probe its batches permanently.
constexpr int plain_runs_between_offers = 100;

// A probe's own "unknown" has a reason code. The reason of a rejected response is a sentence.
bool is_valid_probe_response(const ProbeAnswer& answer) {
  return answer.verdict != Verdict::unknown || answer.reason == to_text(answer.why);
}

}  // namespace

ProbeAnswer run_with_either_terminator(const ProbeRunner& run, const ProbeCall& call,
                                       std::atomic<int>& plain_runs_left) {
  const Clock::Time deadline = BootClock::now() + call.timeout;
  const bool plain = plain_runs_left > 0;
  if (plain) --plain_runs_left;
  const auto switch_terminator = [&] { plain_runs_left = plain ? 0 : plain_runs_between_offers; };

  ProbeRun first = run(plain ? "\n" : "\n\n", call);
  if (is_valid_probe_response(first.answer) || call.stop.stop_requested())
    return std::move(first.answer);
  if (!first.exited) {
    // It may have responded to the job and then spent its time on the blank line.
    if (!plain && first.wrote_output) switch_terminator();
    return std::move(first.answer);
  }

  ProbeRun second = run(plain ? "\n\n" : "\n", {call.stop, deadline - BootClock::now()});
  const bool valid = is_valid_probe_response(second.answer);
  // A probe that is too slow for two runs gets the whole timeout at the next call.
  if (valid || (!plain && !second.exited)) switch_terminator();
  return std::move(valid ? second.answer : first.answer);
}

}  // namespace ql3
