// From what a probe saw to how the claim ends.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "client/probe.hpp"
#include "core/parking.hpp"
#include "core/state.hpp"

namespace ql3 {

// Begins the note of a job whose transition raised an error.
inline constexpr const char* transition_failed_note = "the transition failed, see ql3.history; ";

struct Decision {
  // Conclude calls the source's transition; otherwise the claim is settled with `how`.
  bool conclude = false;
  disposition how = disposition::retry;
  // Of a retry; without it the server backs off by the failure count.
  std::optional<Milliseconds> delay;
  std::string verdict;     // handed to the transition
  std::string evidence;    // handed to the transition
  std::string note;        // clean UTF-8 of at most 2 KiB
  std::string next_owner;  // of a retry: who looks next; empty is anybody
};

// What an answer leads to:
//   running                          retry, noted "running: …" and so not counted as a failure
//   not_running                      conclude with the verdict not_running
//   unknown, provider_unavailable    retry
//   unknown, identity_unverifiable   retry, from the 11th time on manual
//   unknown, conflicting_evidence    retry, from the 4th time on manual
//   a verdict of dispatches          as unknown, provider_unavailable
// `failure_count` is that of the claim: failures before this one.
Decision decide(const ProbeAnswer& answer, int failure_count);

// What is known without looking: an attempt of this very database that was never permitted was not
// sent. Nothing where a probe must look.
std::optional<Decision> decide_unprobed(const Target& target);

// The same for an attempt of a dispatch. Recovery only says what became of it: it never sends, and
// permits nobody to.
//   succeeded, failed                conclude with that verdict
//   running                          retry, not counted as a failure
//   unknown, provider_unavailable    retry
//   unknown, otherwise               retry, from the 4th time on conclude with the verdict unknown
//   bad, or a verdict of other kinds retry
Decision decide_dispatch(const ProbeAnswer& answer, int failure_count);

// Where the source has no transition: resolved. Its owner moves the row, or the target comes back.
Decision without_transition(const Decision& conclusion);

// Where the store takes no conclusion: retry, so that one target is put off, counted and in the end
// parked, while the others are judged.
Decision after_refusal(std::string_view why);

// When to ask again for what runs: after half of the time since it was lost, so that each time is
// longer than the last one; at least a second, and at most `most`.
Milliseconds again_after(Milliseconds lost_for, Milliseconds most);

// If the answer names the job's host, sets who checks the job next. `owner` is this supervisor.
void leave_to_host(Decision& decision, const ProbeAnswer& answer, const std::string& owner,
                   int failure_count);

}  // namespace ql3
