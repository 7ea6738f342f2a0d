// The acts of an operator on dispatches: override, record, acknowledge-conflict,
// confirm-promotion, halt and unhalt.
#include <algorithm>
#include <cstdio>
#include <memory>
#include <stdexcept>
#include <utility>

#include <fmt/format.h>

#include "cli/base/command.hpp"
#include "cli/base/output.hpp"
#include "cli/oncall/dispatches.hpp"
#include "cli/base/exit_code.hpp"
#include "cli/base/choice.hpp"
#include "cli/oncall/halts.hpp"
#include "client/dispatch.hpp"
#include "client/input/typed_text.hpp"
#include "cli/base/log.hpp"
#include "client/store_error.hpp"

namespace ql3::cli {

namespace {

struct DispatchAct {
  DatabaseOptions database;
  Consent consent;
  std::string attempt, state, outcome;
  std::string request, item, action, arguments;
  std::string system_identifier, method;
  int timeline = 0;
  std::string halt;
  std::string reason;
};

// True also if the attempt cannot be read, which the override itself then reports.
bool may_have_live_caller(const DispatchAct& of) {
  try {
    Connection connection(connection_to(of.database));
    return std::ranges::any_of(oncall::find_attempts(connection, of.attempt),
                               &oncall::Attempt::caller_may_act);
  } catch (const StoreError&) {
    return true;
  }
}

int override_attempt(const DispatchAct& of) {
  const bool denies_effect = of.outcome == "failed" || of.outcome == "not_sent";
  if (denies_effect && !of.consent.yes && may_have_live_caller(of))
    fmt::print(stderr, "{}\n", oncall::ended_caller_step);
  const char* const finality = of.outcome == "succeeded"
                                   ? "this cannot be undone"
                                   : "a success that is found later replaces it";
  if (!agreed(of.consent, fmt::format("record the override {} for attempt {} while its state is "
                                      "{}; {}, and the action will not run again",
                                      of.outcome, of.attempt, of.state, finality))) {
    return done;
  }
  const Parameter parameters[] = {of.attempt, of.state, of.outcome, of.reason};
  return act(of.database, oncall::override_statement, parameters, "recorded");
}

int record(const DispatchAct& of) {
  // Checked here, because the server would quote arguments that it cannot read, and a secret may be
  // in them.
  const DispatchRequest request = {of.request, of.item, of.action, of.arguments, "operator"};
  if (std::string fault = request_fault(request); !fault.empty()) {
    throw std::invalid_argument(fault);
  }
  for (const auto& [name, id] : {std::pair("REQUEST", of.request), std::pair("ITEM", of.item)}) {
    if (const std::string edge = input::describe_invisible_edge(id); !edge.empty()) {
      log::warn("{} {}, so it differs from the same id without that character", name, edge);
    }
  }
  if (!agreed(of.consent,
              fmt::format("record that {} of item {}, request {}, ended {}: this closes the item",
                          of.action, of.item, of.request, of.outcome))) {
    return done;
  }
  const Parameter parameters[] = {of.request,   of.item,    of.action,
                                  of.arguments, of.outcome, of.reason};
  const int code =
      act(of.database,
          "SELECT ql3.ql3_dispatch_record($1::text, $2::text, $3::text, $4::jsonb, $5::text,"
          " $6::text)",
          parameters, "recorded");
  if (code != done) {
    log::warn("the item already has an attempt: see ql3 explain dispatch, and use ql3 override");
  }
  return code;
}

int acknowledge_conflict(const DispatchAct& of) {
  if (!agreed(of.consent, fmt::format("stop reporting the conflict of attempt {} and of its item; "
                                      "the item stays closed",
                                      of.attempt))) {
    return done;
  }
  const Parameter parameters[] = {of.attempt, of.reason};
  return act(of.database, oncall::acknowledge_statement, parameters, "acknowledged");
}

// What a confirmation by the method asserts, in the server's own words where it offers the method.
std::string assertion(const DispatchAct& of) {
  Connection connection(connection_to(of.database));
  const Parameter parameters[] = {"%, '" + of.method + "', %"};
  const Result rows = connection.query(
      "SELECT text, command LIKE $1::text FROM ql3.ql3_explain('dispatch', 'none')"
      " WHERE topic = 'confirm' ORDER BY 2 DESC",
      parameters, act_limit);
  if (rows.rows() == 0) return "covers earlier timelines (none needs confirmation now)";
  if (rows.boolean(0, 1)) return std::string(rows.text(0, 0));
  log::warn(
      "this server was restored from a backup, which lacks every later action; "
      "record those, and use the method drained");
  return "asserts that no action has run since the backup";
}

int confirm_promotion(const DispatchAct& of) {
  const std::string asserts = assertion(of);
  if (!agreed(of.consent,
              fmt::format("confirm system identifier {}, timeline {}, by method {}; that {}",
                          of.system_identifier, of.timeline, of.method, asserts))) {
    return done;
  }
  const Parameter parameters[] = {of.system_identifier, std::to_string(of.timeline), of.method,
                                  of.reason};
  return act(of.database,
             "SELECT ql3.ql3_confirm_promotion($1::text, $2::integer, $3::text, $4::text)",
             parameters, "confirmed");
}

// Without a question: a halt is for emergencies, and unhalt undoes it.
int halt(const DispatchAct& of) {
  if (only_said(of.consent.dry_run, "halt all new dispatches")) return done;
  const Parameter parameters[] = {of.reason};
  Connection connection(connection_to(of.database));
  answer(of.database, connection.query(oncall::halt_statement, parameters, act_limit).text(0, 0));
  return done;
}

// The halt has ended by now, so an error here must not change the result.
void report_other_halts(Connection& connection) {
  try {
    for (const oncall::Halt& halt : oncall::read_halts(connection))
      log::warn("{}", printable(oncall::still_halted_text(halt)));
  } catch (const StoreError& error) {
    log::warn("cannot tell whether another halt is in force: {}", error.what());
  }
}

int unhalt(const DispatchAct& of) {
  if (!agreed(of.consent, fmt::format("end the halt {}; {}", of.halt, oncall::unhalt_consequence)))
    return done;
  const Parameter parameters[] = {of.halt, of.reason};
  Connection connection(connection_to(of.database));
  const Result result = connection.query(oncall::unhalt_statement, parameters, act_limit);
  const int code = report_act(of.database, result.text(0, 0), "confirmed");
  report_other_halts(connection);
  return code;
}

std::shared_ptr<DispatchAct> declare_act(CLI::App& app) {
  const auto of = std::make_shared<DispatchAct>();
  add_reason(app, of->reason);
  add_database_options(app, of->database);
  add_consent_options(app, of->consent);
  return of;
}

const Command override_command(
    Group::dispatches, "override", "set the outcome of a dispatch attempt manually",
    named_database_only, [](CLI::App& app) -> Run {
      const auto of = declare_act(app);
      app.add_option("ATTEMPT", of->attempt, "UUID of the attempt, as shown by ql3 explain")
          ->required();
      app.add_option("OUTCOME", of->outcome, "actual outcome")
          ->required()
          ->transform(choice_of({"succeeded", "failed", "unknown", "not_sent"}));
      app.add_option("--state", of->state, "expected current state; nothing changes if it differs")
          ->required()
          ->transform(choice_of({"claimed", "succeeded", "failed", "unknown", "not_sent",
                                 "released", "in flight", "overdue", "conflict"}));
      app.footer(
          "Example: ql3 override UUID succeeded --state unknown --reason 'found the charge'");
      return [of] { return override_attempt(*of); };
    });

const Command record_command(Group::dispatches, "record",
                             "record an action that ran but has no dispatch attempt",
                             named_database_only, [](CLI::App& app) -> Run {
                               const auto of = declare_act(app);
                               app.add_option("REQUEST", of->request, "request uid")->required();
                               app.add_option("ITEM", of->item, "item of the request")->required();
                               app.add_option("OUTCOME", of->outcome, "actual outcome")
                                   ->required()
                                   ->transform(choice_of({"succeeded", "failed", "unknown"}));
                               app.add_option("--action", of->action, "the action")->required();
                               app.add_option("--arguments", of->arguments,
                                              "its arguments, a JSON object")
                                   ->required()
                                   ->transform([](const std::string& text) {
                                     return std::string(input::without_bom(text));
                                   });
                               app.footer(
                                   "Example: ql3 record order-17 payment succeeded --action charge "
                                   "--arguments '{}' --reason restore");
                               return [of] { return record(*of); };
                             });

const Command acknowledge_command(
    Group::dispatches, "acknowledge-conflict", "stop reporting a conflict that was dealt with",
    named_database_only, [](CLI::App& app) -> Run {
      const auto of = declare_act(app);
      app.add_option("ATTEMPT", of->attempt, "UUID of the attempt, as shown by ql3 doctor")
          ->required();
      app.footer("Example: ql3 acknowledge-conflict UUID --reason 'refunded the second charge'");
      return [of] { return acknowledge_conflict(*of); };
    });

const Command confirm_command(
    Group::dispatches, "confirm-promotion", "allow dispatch again after a failover or restore",
    named_database_only, [](CLI::App& app) -> Run {
      const auto of = declare_act(app);
      app.add_option("--system-identifier", of->system_identifier,
                     "system identifier of the current primary")
          ->required();
      app.add_option("--timeline", of->timeline, "timeline of the current primary")->required();
      app.add_option("--method", of->method,
                     "why no dispatch can be missing; see docs/4-at-most-once/failover.md")
          ->required()
          ->transform(choice_of({"synchronous", "drained"}));
      app.footer(
          "Example: ql3 confirm-promotion --system-identifier ID --timeline 2 --method synchronous "
          "--reason failover");
      return [of] { return confirm_promotion(*of); };
    });

const Command halt_command(Group::dispatches, "halt-dispatch",
                           "block new dispatches immediately, until unhalt-dispatch",
                           named_database_only, [](CLI::App& app) -> Run {
                             const auto of = declare_act(app);
                             app.get_option("--yes")->description(
                                 "has no effect: this command never asks for confirmation");
                             app.footer("Example: ql3 halt-dispatch --reason 'provider outage'");
                             return [of] { return halt(*of); };
                           });

const Command unhalt_command(
    Group::dispatches, "unhalt-dispatch", "lift a manual halt", named_database_only,
    [](CLI::App& app) -> Run {
      const auto of = declare_act(app);
      app.add_option("HALT", of->halt, "UUID printed by halt-dispatch")->required();
      app.footer("Example: ql3 unhalt-dispatch UUID --reason 'outage resolved'");
      return [of] { return unhalt(*of); };
    });

}  // namespace

}  // namespace ql3::cli
