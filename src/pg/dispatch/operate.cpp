// ql3_dispatch_observe, ql3_dispatch_override, ql3_dispatch_release and ql3_dispatch_record.
#include "pg/dispatch/attempts.hpp"
#include "pg/dispatch/durability.hpp"
#include "pg/dispatch/halt.hpp"
#include "pg/dispatch/lineage.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/audit.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

namespace {

void add_attempt(result_set& result, const item_name& name, const attempt_row& row, const std::optional<token>& with) {
  dispatch_state const st = state_of(row.facts);
  auto word = [](const fact& value) {
    return value ? std::optional<std::string_view>(to_text(*value)) : std::optional<std::string_view>();
  };
  bool const decided = st != dispatch_state::claimed && st != dispatch_state::released;
  result_row out;
  out.value(uuid_datum(row.attempt))
      .text(to_text(st))
      .boolean(with && st == dispatch_state::claimed && same_digest(row.token_digest, with->digest))
      .boolean(row.facts.permitted);
  out.text(decided ? std::optional<std::string_view>(to_text(st)) : std::optional<std::string_view>());
  out.text(word(row.facts.writer))
      .text(word(row.facts.judged))
      .text(word(row.facts.overridden))
      .boolean(is_in_conflict(name, row))
      .text(row.action);
  if (row.arguments) out.value(*row.arguments);
  else out.null();
  out.text(row.writer).time(row.claimed_at).time(row.permitted_at).time(row.concluded_at).text(row.detail).into(result);
}

Datum dispatch_observe(FunctionCallInfo fcinfo) {
  arguments const given(fcinfo);
  item_name const name = read_item(given);
  std::optional<token> with;
  if (!given.is_null(2)) with = read_token(given, 2);
  result_set result(fcinfo);
  in_reading_session([&] {
    require_kind(runtime | observer, dispatch_kind);
    std::optional<attempt_row> row;
    if (with) {
      row = attempt_of_token(name, with->digest);
    } else {
      // The attempt that a claim would answer with.
      row = concluded_attempt(name);
      if (!row) row = unreleased_attempt(name);
      if (!row) row = latest_attempt(name);
      // An empty result would say that the action never ran.
      if (visible_attempts const mine; row && !mine.has(row->attempt)) mine.require_every();
    }
    if (row) add_attempt(result, name, *row, with);
  });
  return Datum(0);
}

std::string_view state_json(dispatch_state st) {
  message_text<64> text;
  text << "{\"state\": \"" << to_text(st) << "\"}";
  return keep_text(text.view());
}

Datum dispatch_override(FunctionCallInfo fcinfo) {
  require_writable("ql3_dispatch_override");
  arguments const given(fcinfo);
  uuid_value const attempt = given.uuid(0, "attempt");
  std::string_view const expected_word = given.text(1, "expected_state");
  std::optional<dispatch_state> const expected = parse_dispatch_state(expected_word);
  if (!expected)
    throw error(sqlstate::invalid_parameter, (message_text<256>() << "unknown state " << quoted{expected_word}).view(),
                "The states are claimed, succeeded, failed, unknown, not_sent and released.");
  outcome const value = read_outcome(given.text(2, "outcome"), true);
  std::string_view const reason = given.reason(3);
  bool const recorded = in_session([&] {
    require_kind(operators, dispatch_kind);
    std::optional<item_name> const name = item_of_attempt(attempt);
    if (!name) return false;
    return step_of_item("ql3_dispatch_override", *name, [&] {
      std::optional<attempt_row> row = attempt_by_id(attempt);
      if (!row || state_of(row->facts) != *expected || !override_attempt(row->facts, value)) return false;
      set_detail(*row, reason);
      update_attempt(*name, *row);
      audit({"override", dispatch_kind, uuid_text(attempt), reason, state_json(*expected),
             state_json(state_of(row->facts))});
      return true;
    });
  });
  return text_datum(std::string_view(recorded ? "recorded" : "stale"));
}

void store_release(const item_name& name, attempt_row row, dispatch_state before, std::string_view reason) {
  row.facts.released = true;
  row.concluded_at = clock_now();
  update_attempt(name, row);
  audit({"release_dispatch", dispatch_kind, uuid_text(row.attempt), reason, state_json(before),
         state_json(dispatch_state::released)});
}

// It takes an attempt instead of an item, so that a repeat cannot free a later attempt that the operator has not
// checked.
Datum dispatch_release(FunctionCallInfo fcinfo) {
  require_writable("ql3_dispatch_release");
  require_read_committed("ql3_dispatch_release");
  arguments const given(fcinfo);
  uuid_value const attempt = given.uuid(0, "attempt");
  std::string_view const reason = given.reason(1);
  release_answer const result = in_session([&] {
    require_kind(operators, dispatch_kind);
    std::optional<item_name> const name = item_of_attempt(attempt);
    if (!name) return release_answer::stale;
    return step_of_item("ql3_dispatch_release", *name, [&] {
      std::optional<attempt_row> row = attempt_by_id(attempt);
      if (!row || row->is_tombstone) return release_answer::stale;
      dispatch_state const before = state_of(row->facts);
      live_lineage const live = read_live_lineage();
      row->facts.own_lineage = live.row == row->lineage;
      release_moment const now{.may_still_run = may_still_run(*row), .is_halted = halted(live).has_value()};
      release_answer const answer = release_attempt(row->facts, count_unreleased(*name) > 1, now);
      if (state_of(row->facts) != before) store_release(*name, *row, before, reason);
      return answer;
    });
  });
  return text_datum(ql3::word_of(release_answer_words, result));
}

// A reverted snapshot keeps its lineage, so only the operator's halt tells of it.
bool may_precede_lost_success(const item_name& name, const attempt_row& row) {
  return !row.is_tombstone && yields_to_lost_success(row.facts, count_unreleased(name) > 1) &&
         (read_live_lineage().row != row.lineage || is_halted_by_hand());
}

Datum dispatch_record(FunctionCallInfo fcinfo) {
  require_writable("ql3_dispatch_record");
  arguments const given(fcinfo);
  item_name const name = read_item(given);
  identity const what = read_identity(given, 2, 3);
  outcome const value = read_outcome(given.text(4, "outcome"), false);
  std::string_view const reason = given.reason(5);
  auto record = [&] {
    std::optional<attempt_row> const present = unreleased_attempt(name);
    if (present && (value != outcome::succeeded || !may_precede_lost_success(name, *present))) return false;
    if (std::optional<std::string_view> const key = difference_from_known(name, what))
      throw error(sqlstate::invalid_parameter, (message_text<256>() << "the item has another " << quoted{*key}).view(),
                  "Pass the action and arguments that ql3.ql3_dispatch_observe() shows for the item.");
    if (present) store_release(name, *present, state_of(present->facts), reason);
    live_lineage const live = read_live_lineage();
    token const nobody = random_token();  // nobody has it, so no writer can settle this attempt
    new_attempt found{};
    found.name = name;
    found.what = what;
    found.writer = "operator";
    found.token_digest = nobody.digest;
    found.lineage = ensure_lineage_row(live);
    found.claimed_at = clock_now();
    found.observe_after = observe_after_default;
    found.facts.overridden = value;
    found.detail = reason;
    insert_attempt(found);
    std::optional<attempt_row> const recorded_row = attempt_of_token(name, nobody.digest);
    audit({"record", dispatch_kind, uuid_text(recorded_row->attempt), reason, {}, state_json(state_of(found.facts))});
    return true;
  };
  bool const recorded = in_session([&] {
    require_kind(operators, dispatch_kind);
    return step_of_item("ql3_dispatch_record", name, record);
  });
  return text_datum(std::string_view(recorded ? "recorded" : "concluded"));
}

}  // namespace

}  // namespace ql3::pg

QL3_FUNCTION(ql3_dispatch_observe, ql3::pg::dispatch_observe)
QL3_FUNCTION(ql3_dispatch_override, ql3::pg::dispatch_override)
QL3_FUNCTION(ql3_dispatch_release, ql3::pg::dispatch_release)
QL3_FUNCTION(ql3_dispatch_record, ql3::pg::dispatch_record)
