#include "cli/queue_db/recurring.hpp"

#include <algorithm>
#include <chrono>
#include <functional>

#include <fmt/ranges.h>

#include "cli/presets/quoting.hpp"
#include "client/base/caches.hpp"

namespace ql3::cli::watch {

namespace {

// A plan for an empty table can take quadratic time after a burst of jobs, until ANALYZE replaces
// it. So a slow run discards the plan.
constexpr Clock::Length quick_run = std::chrono::milliseconds(250);
constexpr std::chrono::minutes plan_life{10};
// The plan of a survey takes up to 0.7 MB.
constexpr std::size_t kept_plans_max = 160;

constexpr const char* prepare_block = R"(DO $$
BEGIN
  IF EXISTS (SELECT FROM pg_prepared_statements WHERE name = '{0}') THEN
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
  // Supavisor can be configured to close the connection at an EXECUTE.
  if (backend == 0 || now < suspended_until_) return {};
  const bool has_room = plans_.size() + call.statements_.size() <= kept_plans_max;
  const auto is_known = [&](const std::string& statement) { return plans_.contains(statement); };
  const bool is_usable = std::ranges::all_of(call.statements_, [&](const std::string& statement) {
    return is_known(statement) ? now >= plans_.at(statement).usable_from : has_room;
  });
  if (!is_usable) return {};
  reuses_plan_ = std::ranges::any_of(call.statements_, is_known);
  std::string text = (reuses_plan_ ? "SET LOCAL statement_timeout = '1s';" : "") + call.settings();
  for (const std::string& statement : call.statements_) {
    const std::string name = fmt::format("ql3_watch_{:x}", std::hash<std::string>()(statement));
    Plan& plan = plans_[statement];
    if (now >= plan.checked_until || discards_caches()) {
      text += fmt::format(prepare_block, name, presets::sql_literal(statement));
      plan.checked_until = now + plan_life;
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
    } else if (plans_.size() < kept_plans_max) {
      plans_.try_emplace(statement);
    }
  }
}

void KeptPlans::suspend() { suspended_until_ = BootClock::now() + plan_life; }

void KeptPlans::forget_session() {
  for (auto& [statement, plan] : plans_) plan.checked_until = {};
}

}  // namespace ql3::cli::watch
