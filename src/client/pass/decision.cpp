#include "client/pass/decision.hpp"

#include <algorithm>

#include <fmt/format.h>
#include <nlohmann/json.hpp>

#include "client/base/text.hpp"
#include "core/dispatch.hpp"
#include "core/limits.hpp"
#include "core/names.hpp"
#include "core/next_owner.hpp"

namespace ql3 {

namespace {

// "word: text" or the word alone, clean and cut.
std::string decision_note(std::string_view word, const std::string& text) {
  return clean_text(text.empty() ? std::string(word) : fmt::format("{}: {}", word, text), note_max);
}

// A probe's own `unknown` has one of the three words as its reason; what is said in place of an
// answer has more.
std::string unknown_note(const ProbeAnswer& answer) {
  const std::string why(to_text(answer.why));
  const bool more = !answer.reason.empty() && answer.reason != why;
  return decision_note("unknown", more ? fmt::format("{}: {}", why, answer.reason) : why);
}

bool is(const nlohmann::json& source, const char* key, bool wanted) {
  const auto value = source.find(key);
  return value != source.end() && value->is_boolean() && value->get<bool>() == wanted;
}

void conclude(Decision& decision, std::string_view verdict, const std::string& evidence) {
  decision.conclude = true;
  decision.verdict = verdict;
  decision.evidence = evidence;
}

// Whatever this host could not tell says nothing against the job. Without a delay, the job keeps
// its place in the backlog of a busy host.
Decision hand_over(const ProbeAnswer& answer, const std::string& host) {
  const bool has_text = !answer.reason.empty() && answer.reason != to_text(answer.why);
  Decision decision;
  decision.note =
      decision_note(handover_note, has_text ? answer.reason : "the worker is on " + host);
  decision.delay = Milliseconds::zero();
  decision.next_owner = host;
  return decision;
}

}  // namespace

Decision decide(const ProbeAnswer& answer, int failure_count) {
  Decision decision;
  switch (answer.verdict) {
    case Verdict::running: decision.note = decision_note("running", answer.reason); break;
    case Verdict::not_running:
      conclude(decision, to_text(Verdict::not_running), answer.evidence);
      decision.note = decision_note("not_running", answer.reason);
      break;
    case Verdict::unknown:
      decision.note = unknown_note(answer);
      if (answer.watched) break;
      if ((answer.why == Why::conflicting_evidence && failure_count >= conflicting_retries) ||
          (answer.why == Why::identity_unverifiable && failure_count >= unverifiable_retries)) {
        decision.how = disposition::manual;
      }
      break;
    case Verdict::succeeded:
    case Verdict::failed:
      decision.note = unknown_note(no_answer("this verdict applies only to a dispatch"));
      break;
  }
  return decision;
}

std::optional<Decision> decide_unprobed(const Target& target) {
  if (!target.source) return std::nullopt;
  const auto source = nlohmann::json::parse(*target.source, nullptr, false);
  if (!source.is_object() || !is(source, "permitted", false) || !is(source, "own_lineage", true)) {
    return std::nullopt;
  }
  Decision decision;
  conclude(decision, to_text(outcome::not_sent), R"({"permitted": false})");
  decision.note = "not_sent: it was never permitted";
  return decision;
}

Decision decide_dispatch(const ProbeAnswer& answer, int failure_count) {
  if (answer.verdict == Verdict::not_running) {
    return decide(no_answer("not_running is not a valid verdict for a dispatch"), failure_count);
  }
  // Verdict and note of the words they share are those of every kind.
  Decision decision = decide(answer, failure_count);
  if (answer.verdict == Verdict::succeeded || answer.verdict == Verdict::failed) {
    conclude(decision, to_text(answer.verdict), answer.evidence);
    decision.note = decision_note(to_text(answer.verdict), answer.reason);
  } else if (answer.verdict == Verdict::unknown && answer.why != Why::provider_unavailable &&
             failure_count >= conflicting_retries) {
    decision.how = disposition::retry;
    conclude(decision, to_text(outcome::unknown), answer.evidence);
  }
  return decision;
}

Decision without_transition(const Decision& conclusion) {
  Decision decision;
  decision.how = disposition::resolved;
  decision.note =
      clean_text(fmt::format("the source has no transition; {}", conclusion.note), note_max);
  return decision;
}

Decision after_refusal(std::string_view why) {
  Decision decision;
  decision.note = fmt::format("not concluded: {}", why);
  return decision;
}

void leave_to_host(Decision& decision, const ProbeAnswer& answer, const std::string& owner,
                   int failure_count) {
  if (answer.host.empty()) return;
  const std::string host = is_owner(answer.host) ? answer.host : owner_name(answer.host);
  const bool is_here = is_next_owner(host, owner);
  // This supervisor has seen the worker, even if its owner does not begin with the host's name.
  if (answer.verdict == Verdict::running) {
    decision.next_owner = is_here ? host : owner.substr(0, owner.find(':'));
  }
  // A supervisor that named itself would never count its own doubt as a failure.
  if (answer.verdict != Verdict::unknown || is_here) return;
  if (!answer.watched) {
    decision = hand_over(answer, host);
    return;
  }
  // A survey shows the state of a watched job, and its failures only lengthen the delay.
  decision.next_owner = host;
  if (failure_count == 0) decision.delay = Milliseconds::zero();
}

Milliseconds again_after(Milliseconds lost_for, Milliseconds most) {
  return std::min(std::max(lost_for / 2, Milliseconds(1000)), most);
}

}  // namespace ql3
