#include "cli/findings/closed_attempts.hpp"

#include <map>
#include <set>

namespace ql3::cli::findings {

namespace {

// Each takes a lookup at every check.
constexpr std::size_t closed_attempts_max = 1000;

// A supervisor's databases share the list, and this role may not dispatch in each of them.
constexpr const char* closed_attempts_query = R"sql(
SELECT d.attempt, d.request_uid || ' / ' || d.item, d.action, d.state = 'unknown'
  FROM pg_catalog.unnest($1::text[]) AS closed (attempt),
       ql3.ql3_find_dispatches(closed.attempt) AS d
 WHERE EXISTS (SELECT FROM ql3.ql3_kinds() WHERE kind = 'dispatch'))sql";

}  // namespace

void ClosedAttempts::add(const std::string& attempt) {
  const std::lock_guard lock(mutex_);
  if (attempts_.size() == closed_attempts_max) attempts_.pop_front();
  attempts_.push_back(attempt);
}

std::vector<UndecidedDispatches> ClosedAttempts::read_undecided(Connection& control) {
  std::unique_lock lock(mutex_);
  const std::vector<std::string> attempts(attempts_.begin(), attempts_.end());
  lock.unlock();
  if (attempts.empty()) return {};

  std::map<std::string, DispatchGroup> groups;
  std::set<std::string> decided;
  for (const oncall::Row& row :
       oncall::fetch(control, closed_attempts_query, {array_parameter(attempts)})) {
    if (row.flag(3)) {
      ++groups.try_emplace(row[2], DispatchGroup{row[0], 0, row[1], row[2]}).first->second.count;
    } else {
      decided.insert(row[0]);
    }
  }
  lock.lock();
  std::erase_if(attempts_, [&](const std::string& each) { return decided.contains(each); });

  std::vector<UndecidedDispatches> undecided;
  for (const auto& [action, group] : groups) {
    UndecidedDispatches& added = undecided.emplace_back();
    added.group = group;
    added.cause = "silent";
    added.standing = "unknown";
  }
  return undecided;
}

}  // namespace ql3::cli::findings
