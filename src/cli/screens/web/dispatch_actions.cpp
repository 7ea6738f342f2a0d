// An operator's actions on dispatch: halts, and the decisions about one attempt.
#include <algorithm>

#include <fmt/format.h>

#include "cli/screens/web/values.hpp"

namespace ql3::cli::web {

namespace {

struct AttemptAction {
  std::string_view name;  // see action_name()
  const char* title;
  const char* consequence;
  const char* statement;  // takes an attempt and a reason; null for an override
  std::string_view success;
};

constexpr const char* override_consequence =
    "Check the external system first. This only records the outcome: nothing is sent again.";

constexpr AttemptAction attempt_actions[] = {
    {"succeeded", "Record as succeeded", override_consequence, nullptr, "recorded"},
    {"failed", "Record as failed", override_consequence, nullptr, "recorded"},
    {"not_sent", "Record as not sent", override_consequence, nullptr, "recorded"},
    {"release-dispatch", "Release",
     "Check the external system first. The next call with this key sends the action again, so it "
     "happens twice if this attempt took effect.",
     oncall::release_statement, "released"},
    {"acknowledge-conflict", "Acknowledge the conflict",
     "ql3 stops reporting the conflict. The item stays closed.", oncall::acknowledge_statement,
     "acknowledged"}};

// An override's outcome, or else the command.
std::string action_name(const oncall::Suggestion& suggestion) {
  return suggestion.subcommand == "override" ? suggestion.operands.back() : suggestion.subcommand;
}

const AttemptAction* find_attempt_action(std::string_view name) {
  const auto* const found = std::ranges::find(attempt_actions, name, &AttemptAction::name);
  return found == std::end(attempt_actions) ? nullptr : found;
}

oncall::Attempt named_attempt(const Visit& visit) {
  const std::string uuid = visit.fields.require("attempt");
  for (const oncall::Attempt& attempt : oncall::find_attempts(visit.connection, uuid)) {
    if (attempt.uuid == uuid) return attempt;
  }
  throw HttpError(404, "This dispatch attempt is not stored.");
}

// The form may be old, so the rules of ql3 explain are applied again.
bool is_still_offered(const Visit& visit, const oncall::Attempt& attempt) {
  const std::vector<oncall::Suggestion> offered = suggestions_for(attempt);
  return attempt.standing == visit.fields.require("state") &&
         std::ranges::count(offered, visit.fields.require("action"), action_name) > 0;
}

Page dispatch_result(Values item, bool is_done, const std::string& result, ValueList notes = {}) {
  const std::string rejection = oncall::rejection_text(result);
  item.emplace("outcome", is_done
                              ? "Done: " + result + "."
                              : "Not changed: " + (rejection.empty() ? result : rejection) + ".");
  const char* const done = notes.empty() ? "Done" : "Done, but dispatch is still halted";
  return {"results",
          is_done ? done : "Nothing was changed",
          {{"items", ValueList{item}}, {"notes", std::move(notes)}},
          is_done ? 200 : 409};
}

Page decide_attempt(const Visit& visit, const AttemptAction& action) {
  const oncall::Attempt attempt = named_attempt(visit);
  if (!is_still_offered(visit, attempt)) return dispatch_result(values_of(attempt), false, "stale");
  const std::string reason = visit.fields.require("reason");
  const std::string result =
      (action.statement != nullptr
           ? oncall::fetch(visit.connection, action.statement, {attempt.uuid, reason})
           : oncall::fetch(visit.connection, oncall::override_statement,
                           {attempt.uuid, attempt.standing, std::string(action.name), reason}))
          .at(0)[0];
  // A pruned attempt has a page only while its conflict is open.
  const std::vector<oncall::Attempt> after = oncall::find_attempts(visit.connection, attempt.uuid);
  const Values closed = {{"link", "./dispatches"},
                         {"name", attempt.request + " / " + attempt.item}};
  return dispatch_result(after.empty() ? closed : values_of(after.front()),
                         result == action.success, result);
}

Values all_dispatches() { return {{"link", "./dispatches"}, {"name", "All dispatches"}}; }

Values halt_item(const oncall::Halt& halt) {
  return {
      {"link", "./dispatches"}, {"name", "The halt " + halt.origin()}, {"summary", halt.reason}};
}

ValueList halts_besides(const std::vector<oncall::Halt>& halts, const std::string& uuid) {
  ValueList notes;
  for (const oncall::Halt& halt : halts) {
    if (halt.uuid != uuid) notes.emplace_back(oncall::still_halted_text(halt));
  }
  return notes;
}

Page confirm_unhalt(const Visit& visit) {
  const std::string uuid = visit.fields.require("halt");
  const std::vector<oncall::Halt> halts = oncall::read_halts(visit.connection);
  const auto halt = std::ranges::find(halts, uuid, &oncall::Halt::uuid);
  if (halt == halts.end()) return dispatch_result(all_dispatches(), false, "stale");
  const std::string consequence = fmt::format(
      "Find out why dispatch was halted. Once no halt is left, actions are permitted again: {}.",
      oncall::unhalt_consequence);
  return {"confirm",
          "End this halt",
          {{"consequence", consequence}, {"items", ValueList{halt_item(*halt)}}}};
}

Page end_halt(const Visit& visit) {
  const std::string uuid = visit.fields.require("halt");
  const std::string result = oncall::fetch(visit.connection, oncall::unhalt_statement,
                                           {uuid, visit.fields.require("reason")})
                                 .at(0)[0];
  const bool has_ended = result == "confirmed";
  return dispatch_result(all_dispatches(), has_ended, has_ended ? "the halt has ended" : result,
                         halts_besides(oncall::read_halts(visit.connection), uuid));
}

Page begin_halt(const Visit& visit) {
  const std::string uuid =
      oncall::fetch(visit.connection, oncall::halt_statement, {visit.fields.require("reason")})
          .at(0)[0];
  return dispatch_result(all_dispatches(), true, "halted as " + uuid);
}

}  // namespace

ValueList attempt_buttons(const oncall::Attempt& attempt) {
  ValueList buttons;
  for (const oncall::Suggestion& suggestion : suggestions_for(attempt)) {
    if (const AttemptAction* const action = find_attempt_action(action_name(suggestion))) {
      buttons.emplace_back(Values{{"purpose", suggestion.purpose},
                                  {"value", std::string(action->name)},
                                  {"label", action->title}});
    }
  }
  return buttons;
}

bool is_dispatch_action(const std::string& name) {
  return name == "halt" || name == "unhalt" || find_attempt_action(name) != nullptr;
}

Page confirm_dispatch_action(const Visit& visit) {
  const std::string name = visit.fields.require("action");
  if (name == "unhalt") return confirm_unhalt(visit);
  const AttemptAction* const action = find_attempt_action(name);
  if (action == nullptr) {
    return {"confirm",
            "Halt dispatch",
            {{"consequence", "No new action is permitted until the halt is ended."},
             {"items", ValueList{all_dispatches()}}}};
  }
  const oncall::Attempt attempt = named_attempt(visit);
  if (!is_still_offered(visit, attempt)) return dispatch_result(values_of(attempt), false, "stale");
  std::string consequence = action->consequence;
  if ((name == "failed" || name == "not_sent") && attempt.caller_may_act())
    consequence = fmt::format("{} {}", oncall::ended_caller_step, consequence);
  return {"confirm",
          action->title,
          {{"consequence", consequence}, {"items", ValueList{values_of(attempt)}}}};
}

Page perform_dispatch_action(const Visit& visit) {
  const std::string name = visit.fields.require("action");
  if (const AttemptAction* const action = find_attempt_action(name))
    return decide_attempt(visit, *action);
  return name == "unhalt" ? end_halt(visit) : begin_halt(visit);
}

}  // namespace ql3::cli::web
