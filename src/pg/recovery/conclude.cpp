// ql3_conclude and ql3_require_fence.
#include "pg/dispatch/judge.hpp"
#include "pg/recovery/claim_end.hpp"
#include "pg/recovery/conclusion.hpp"
#include "pg/server/own_statement.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"
#include "pg/source/transition.hpp"

namespace ql3::pg {

namespace {

[[noreturn]] void refuse_blind(const source& from) {
  throw error(
      sqlstate::not_in_prerequisite_state,
      (message_text<256>() << "the source of kind " << quoted{from.kind} << " cannot be read: nothing was changed")
          .view(),
      "ql3.ql3_observe() shows why. The claim is still held.");
}

Datum conclude(FunctionCallInfo fcinfo) {
  require_writable("ql3_conclude");
  arguments const given(fcinfo);
  token with;
  claim_name const name = read_claim(given, with);
  std::string_view const verdict = given.text(5, "verdict");
  check_verdict(verdict);
  evidence_given const evidence =
      given.is_null(6) ? evidence_given{} : read_evidence(given.datum(6, "evidence", JSONBOID));
  bool const comes_first = is_first_of_its_transaction();

  std::string_view const word = in_session([&](session& in) -> std::string_view {
    fenced_claim const found = lock_claim("ql3_conclude", name);
    unsigned char request[digest_size];
    conclusion_of(name, verdict, evidence).digest(request);
    if (!found.holds) return repeated(found, request).value_or("fenced");
    std::optional<source> const from = source_of(name.kind);
    if (!from)
      throw error(sqlstate::undefined_object,
                  (message_text<256>() << "no source is attached for kind " << quoted{name.kind}).view());
    if (from->paused) refuse_paused(*from);
    bool const is_dispatch = name.kind == dispatch_kind;
    std::optional<transition> changes_row;
    if (!is_dispatch) changes_row.emplace(in, *from, comes_first);
    listing listed = listing_of(*found.row, &*from);
    if (listed == listing::unknown) refuse_blind(*from);
    locked_control row = *found.row;
    conclusion end{verdict, evidence.kept, concluded_as::stale, {}};
    // A verdict is about the incident that was handed out, and about no other.
    if (!is_over(listed)) {
      judged_incident const about{name.id, row.run_id, row.lost_at, verdict, evidence.whole};
      if (is_dispatch) {
        dispatch_judgement const judged = judge_dispatch(name.id, verdict, evidence.text, row.observed_at);
        if (judged.is_applied) end.how = concluded_as::applied;
        if (judged.postponed_until) postpone_verdict(end, *judged.postponed_until, found.clock);
      } else if (changes_row->run_one(about)) {
        end.how = concluded_as::applied;
      } else if (changes_row->asks_to_wait()) {
        postpone_transition(end);
      }
      row = still_held(name);
      listed = listing_of(row, &*from);
    }
    judgement_page history(1);
    conclude_claim({&row, &*from, listed, found.clock}, end, request, history);
    history.write();
    return to_text(end.how);
  });
  return text_datum(word);
}

Datum require_fence(FunctionCallInfo fcinfo) {
  require_writable("ql3_require_fence");
  arguments const given(fcinfo);
  token with;
  claim_name const name = read_claim(given, with);
  result_set result(fcinfo);
  in_session([&] {
    fenced_claim const found = lock_claim("ql3_require_fence", name);
    if (!found.holds)
      throw error(
          sqlstate::not_in_prerequisite_state,
          (message_text<256>() << "the claim of " << name.kind << " " << quoted{name.id} << " is fenced").view(),
          "The claim has expired, has ended or belongs to another supervisor. Claim the job again before changing it.");
    std::optional<source> const from = source_of(name.kind);
    listing const listed = listing_of(*found.row, from ? &*from : nullptr);
    if (is_over(listed))
      throw error(
          sqlstate::not_in_prerequisite_state,
          (message_text<256>() << name.kind << " " << quoted{name.id} << " has changed since it was claimed").view(),
          "The claimed attempt has ended. Leave the job unchanged and settle the claim as resolved.");
    if (from && listed == listing::unknown) refuse_blind(*from);
    let_it_last(found.row->control.expires_at);
    result_row().text(found.row->run_id).time(found.row->lost_at).into(result);
  });
  return Datum(0);
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_conclude, ql3::pg::conclude)
QL3_FUNCTION(ql3_require_fence, ql3::pg::require_fence)
