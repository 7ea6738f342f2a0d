#include "pg/dispatch/judge.hpp"

#include "pg/dispatch/attempts.hpp"
#include "pg/dispatch/durability.hpp"
#include "pg/dispatch/lineage.hpp"
#include "pg/session/session.hpp"

extern "C" {
#include "utils/fmgrprotos.h"
}

namespace ql3::pg {

namespace {

constexpr int brought_back_max = 128;

constinit statement attempts_ahead{
    "SELECT attempt FROM ql3.dispatches WHERE state = 'claimed' AND observe_at > $1"
    "   AND observe_at - observe_after * interval '1 microsecond' > $1 ORDER BY observe_at DESC LIMIT $2",
    TIMESTAMPTZOID, INT8OID};

bool is_ahead(const attempt_row& row, instant clock) {
  return state_of(row.facts) == dispatch_state::claimed &&
         later(row.observe_at, -row.observe_after) > later(clock, lease_max);
}

uuid_value parse_attempt_id(std::string_view id) {
  std::string_view const text = keep_text(id);
  return uuid_of(call([&] { return DirectFunctionCall1(uuid_in, CStringGetDatum(text.data())); }));
}

// The time of the next check, if the action may still take effect.
std::optional<instant> postponed_check(const attempt_row& row, instant claimed_at) {
  // A deploy can stop ql3 dispatch during a payroll run, which then pays hours later.
  if (is_left_running(row)) return later(clock_now(), row.observe_after);
  // A payment provider can complete a charge after the caller's timeout, and shows nothing until then.
  return awaited_check(row, claimed_at);
}

}  // namespace

void bring_back_attempts() {
  static constinit instant looked_at = 0;
  instant const clock = clock_now();
  if (looked_at <= clock && clock - looked_at < one_second) return;
  looked_at = clock;
  rows const found = attempts_ahead.run(params().time(later(clock, lease_max)).number(brought_back_max));
  for (int at = 0; at < found.size(); ++at)
    (void)change_if_free(
        found.uuid(at, 1), [&](const item_name&, const attempt_row& row) { return is_ahead(row, clock); },
        [](const item_name& name, attempt_row row) {
          row.observe_at = statement_time();
          update_attempt(name, row);
        });
}

std::optional<instant> pending_dispatch_check(std::string_view attempt_id, instant claimed_at) {
  std::optional<attempt_row> const row = attempt_by_id(parse_attempt_id(attempt_id));
  return row ? postponed_check(*row, claimed_at) : std::nullopt;
}

dispatch_judgement judge_dispatch(std::string_view attempt_id, std::string_view verdict,
                                  const std::optional<std::string_view>& evidence, instant claimed_at) {
  outcome const value = read_outcome(verdict, true);
  uuid_value const attempt = parse_attempt_id(attempt_id);
  std::optional<item_name> const name = item_of_attempt(attempt);
  dispatch_judgement result;
  if (!name) return result;
  result.is_applied = step_of_item("ql3_conclude", *name, [&] {
    std::optional<attempt_row> row = attempt_by_id(attempt);
    if (!row || state_of(row->facts) != dispatch_state::claimed) return false;
    if (value != outcome::succeeded) result.postponed_until = postponed_check(*row, claimed_at);
    if (result.postponed_until) return false;
    live_lineage const live = read_live_lineage();
    row->facts.own_lineage = live.row && *live.row == row->lineage;
    if (!judge_attempt(row->facts, value, row->observe_at <= clock_now())) return false;
    row->concluded_at = clock_now();
    if (evidence && !row->detail) row->detail = kept_note(*evidence);
    update_attempt(*name, *row);
    return true;
  });
  return result;
}

}  // namespace ql3::pg
