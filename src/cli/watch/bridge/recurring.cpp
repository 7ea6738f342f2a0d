#include "cli/watch/bridge/recurring.hpp"

#include <algorithm>
#include <chrono>
#include <functional>

#include <fmt/ranges.h>

#include "cli/presets/quoting.hpp"

namespace ql3::cli::watch {

namespace {

// A plan for an empty table can take quadratic time after a burst of jobs, until ANALYZE replaces
// it. So a slow run discards the plan.
constexpr Clock::Length quick_run = std::chrono::milliseconds(250);
constexpr std::chrono::minutes plan_life{10};
// The plan of a survey takes up to 0.7 MB. Behind a pooler, every session of the pool may hold it.
constexpr std::size_t kept_plans_max = 160;
constexpr std::size_t pooled_plans_max = 24;

constexpr const char* prepare_block = R"(DO $$
DECLARE
  age constant interval := clock_timestamp() - prepare_time
                             FROM pg_prepared_statements WHERE name = '{0}';
BEGIN
  IF age < '{2} min' THEN
    RETURN;
  ELSIF age IS NOT NULL THEN
    DEALLOCATE {0};
  END IF;
  EXECUTE 'PREPARE {0} AS ' || {1};
END $$;)";

}  // namespace

std::string Recurring::argument(std::string_view value, std::string_view type) {
  const std::string name = fmt::format("'ql3_watch.argument_{}'", arguments_.size());
  arguments_.push_back(
      fmt::format("set_config({}, {}, true) IS NULL", name, presets::sql_literal(value)));
  // The subquery runs once, and the outer cast lets it follow ANY.
  return fmt::format("(SELECT nullif(current_setting({0}), '')::{1})::{1}", name, type);
}

std::string Recurring::settings() const {
  return arguments_.empty() ? "" : fmt::format("SELECT {};", fmt::join(arguments_, ", "));
}

std::string Recurring::plain_script() const {
  return fmt::format("{}{}", settings(), fmt::join(statements_, ";"));
}

std::string KeptPlans::script(const Recurring& call, int backend) {
  const Clock::Time now = BootClock::now();
  if (std::exchange(backend_, backend) != backend) forget_session();
  const bool has_room = plans_.size() + call.statements_.size() <= kept_plans_max;
  const auto is_known = [&](const std::string& statement) { return plans_.contains(statement); };
  const bool is_usable = std::ranges::all_of(call.statements_, [&](const std::string& statement) {
    // A pooler's session outlives a command that runs the statement only once.
    return is_known(statement) ? now >= plans_.at(statement).usable_from : backend != 0 && has_room;
  });
  if (!is_usable) return {};
  reuses_plan_ = std::ranges::any_of(call.statements_, is_known);
  std::string text = (reuses_plan_ ? "SET LOCAL statement_timeout = '1s';" : "") + call.settings();
  for (const std::string& statement : call.statements_) {
    const std::string name = fmt::format("ql3_watch_{:x}", std::hash<std::string>()(statement));
    Plan& plan = plans_[statement];
    // A pooler may choose another session for each transaction.
    if (backend == 0 || now >= plan.checked_until) {
      const auto age_max = plan.checked_until == Clock::Time() ? 0 : plan_life.count();
      text += fmt::format(prepare_block, name, presets::sql_literal(statement), age_max);
      plan.checked_until = now + plan_life + std::chrono::seconds(1);
    }
    text += fmt::format("EXECUTE {};", name);
  }
  return text;
}

void KeptPlans::note_run(const Recurring& call, Clock::Length length, bool was_rejected) {
  for (const std::string& statement : call.statements_) {
    if (was_rejected) {
      plans_[statement] = {BootClock::now() + plan_life, {}};
    } else if (length >= quick_run) {
      plans_.erase(statement);
    } else if (plans_.size() < (backend_ == 0 ? pooled_plans_max : kept_plans_max)) {
      plans_.try_emplace(statement);
    }
  }
}

void KeptPlans::forget_session() {
  for (auto& [statement, plan] : plans_) plan.checked_until = {};
}

}  // namespace ql3::cli::watch
