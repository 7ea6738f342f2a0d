// ql3_settle and ql3_settle_page.
#include <algorithm>

#include "core/verdict.hpp"
#include "pg/dispatch/judge.hpp"
#include "pg/recovery/page_conclusions.hpp"
#include "pg/server/long_text.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

// What the caller asked for one claim. Every verdict is a retry, unless the transition runs.
struct settlement {
  settle_request how;
  std::optional<probe_verdict> verdict;

  bool runs_transition() const noexcept { return verdict == probe_verdict::not_running; }
};

settlement read_request(const claim_name& name, std::string_view word, const char* argument,
                        std::optional<interval_parts> delay, std::optional<std::string_view> note,
                        std::optional<std::string_view> next_owner = {}) {
  settlement asked{{}, parse_probe_verdict(word)};
  // A loop that claims all kinds also gets overdue dispatches. That a caller is gone does not tell whether it acted.
  if (asked.runs_transition() && name.kind == dispatch_kind) {
    asked.verdict = probe_verdict::unknown;
    note = "not_running is not a valid verdict for a dispatch";
  }
  if (name.kind == dispatch_kind && parse_outcome(word) && !asked.verdict)
    throw error(sqlstate::invalid_parameter,
                (message_text<128>() << argument << " " << quoted{word} << " is the outcome of a dispatch").view(),
                "To record what you observed, pass it to ql3_conclude with the same claim.");
  settle_request& how = asked.how;
  how.is_verdict = asked.verdict.has_value();
  how.as = asked.verdict ? disposition::retry : check_disposition(word, argument);
  check_delay_allowed(how.as, delay.has_value());
  if (delay) how.delay = check_retry_delay(*delay);
  if (note) how.note = kept_note(*note);
  // The failure count and the screens take a retry's verdict from the start of its note.
  if (asked.verdict && !asked.runs_transition()) {
    std::string_view const verdict = to_text(*asked.verdict);
    how.note = how.note ? kept_note((long_text() << verdict << ": " << *how.note).view()) : verdict;
  }
  // With a verdict, the name is the host in the job's row, and one odd row must not stop the supervisor. A name that no
  // owner can have acts like a host without a supervisor.
  if (next_owner && asked.verdict) {
    how.next_owner = kept_note(*next_owner, owner_max);
  } else if (next_owner) {
    check_delay_allowed(how.as, true, "next_owners");
    check_owner(*next_owner, "next_owners");
    how.next_owner = next_owner;
  }
  return asked;
}

void digest_settlement(const claim_name& name, const settlement& asked, unsigned char (&digest)[digest_size]) {
  request_of("settle", name)
      .add(asked.verdict ? to_text(*asked.verdict) : to_text(asked.how.as))
      .add(asked.how.delay)
      .add(asked.how.note)
      .add(asked.how.next_owner)
      .digest(digest);
}

// Ends the claims whose verdict is not_running, which then no longer hold. Returns their results by input position.
bounded<std::string_view> run_transitions(session& in, page_request& asked, const bounded<settlement>& requests,
                                          bounded<fenced_claim>& founds) {
  const claim_page_names& page = asked.page;
  asked.jobs.resize(requests.size());
  bounded<fenced_claim> dead = founds;
  std::optional<evidence_given> without_note;
  auto const evidence_of = [&](const settlement& one) {
    if (one.how.note) return evidence_from_note(*one.how.note);
    if (!without_note) without_note = evidence_from_note("the probe found that the worker is not running");
    return *without_note;
  };
  for (std::size_t step = 0; step < founds.size(); ++step) {
    int const at = page.by_key[step];
    const settlement& one = requests[at];
    dead[step].holds = founds[step].holds && one.runs_transition() && !page.is_named_again(step);
    if (!dead[step].holds) continue;
    founds[step].holds = false;
    asked.jobs[at] = {to_text(probe_verdict::not_running), evidence_of(one), one.how.delay, one.how.next_owner, {}};
    digest_settlement(page.names[at], one, asked.jobs[at].digest);
  }
  bounded<std::string_view> const by_key = conclude_all(in, asked, dead);
  bounded<std::string_view> results(requests.size());
  for (std::size_t step = 0; step < founds.size(); ++step) results[page.by_key[step]] = by_key[step];
  return results;
}

bounded<std::string_view> settle_all(const char* function, const claim_page_names& page,
                                     const bounded<settlement>& requests) {
  bool const has_transitions =
      std::any_of(requests.begin(), requests.end(), [](const settlement& each) { return each.runs_transition(); });
  bool const comes_first = has_transitions && is_first_of_its_transaction();
  bounded<std::string_view> concluded(requests.size());
  auto const conclude_dead = [&](session& in, bounded<fenced_claim>& founds) {
    if (!has_transitions) return;
    page_request asked{page, unconcluded_claims::end_as_retries, comes_first, {}};
    concluded = run_transitions(in, asked, requests, founds);
  };
  auto const settle_one = [&](int at, const fenced_claim& found, const situation& now, judgement_page& history) {
    if (!concluded[at].empty()) return concluded[at];
    const settlement& asked = requests[at];
    unsigned char request[digest_size];
    digest_settlement(page.names[at], asked, request);
    if (!found.holds) return repeated(found, request).value_or("fenced");
    settle_request how = asked.how;
    // Only a job that the batch names twice, first with a wrong version, is left over by run_transitions().
    if (asked.runs_transition())
      return conclude_claim(now,
                            {to_text(probe_verdict::not_running),
                             {},
                             concluded_as::postponed,
                             "not concluded: the call named the job twice",
                             how.delay},
                            request, history);
    if (asked.verdict == probe_verdict::running && !how.delay)
      how.delay = default_recheck_delay(now.row->lost_at, now.clock);
    return settle_claim(now, how, request, history);
  };
  return for_claims(function, page, conclude_dead, settle_one);
}

Datum settle(FunctionCallInfo fcinfo) {
  require_writable("ql3_settle");
  arguments const given(fcinfo);
  claim_page_names page{};
  read_one_claim(given, page);
  std::string_view const word = given.text(5, "disposition");
  std::optional<interval_parts> delay;
  if (!given.is_null(6)) delay = given.length(6, "delay");
  settlement const asked = read_request(page.names[0], word, "disposition", delay, given.maybe_text(7));
  return text_datum(settle_all("ql3_settle", page, {asked})[0]);
}

Datum settle_page(FunctionCallInfo fcinfo) {
  require_writable("ql3_settle_page");
  arguments const given(fcinfo);
  claim_page_names page{};
  read_claim_page(given, page);
  auto const size = static_cast<std::int64_t>(page.names.size());
  bounded<std::string_view> const words = given.texts(5, "dispositions");
  check_same_length(static_cast<std::int64_t>(words.size()), "dispositions", size, "kinds");
  bounded<std::optional<interval_parts>> delays(page.names.size());
  if (!given.is_null(6)) {
    delays = given.maybe_lengths(6, "delays");
    check_same_length(static_cast<std::int64_t>(delays.size()), "delays", size, "kinds");
  }
  bounded<std::optional<std::string_view>> notes(page.names.size());
  if (!given.is_null(7)) {
    notes = given.maybe_texts(7, "notes");
    check_same_length(static_cast<std::int64_t>(notes.size()), "notes", size, "kinds");
  }
  bounded<std::optional<std::string_view>> next_owners(page.names.size());
  if (!given.is_null(8)) {
    next_owners = given.maybe_texts(8, "next_owners");
    check_same_length(static_cast<std::int64_t>(next_owners.size()), "next_owners", size, "kinds");
  }
  bounded<settlement> requests;
  for (std::size_t at = 0; at < page.names.size(); ++at)
    requests.push_back(read_request(page.names[at], words[at], "dispositions", delays[at], notes[at], next_owners[at]));
  result_set result(fcinfo);
  add_target_results(result, page, settle_all("ql3_settle_page", page, requests));
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_settle, ql3::pg::settle)
QL3_FUNCTION(ql3_settle_page, ql3::pg::settle_page)
