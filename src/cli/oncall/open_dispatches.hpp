// The dispatch attempts that are open, or that ql3 doctor reports. No query here reads a finished
// attempt that is not among them.
#pragma once

#include <array>
#include <map>

#include "cli/oncall/dispatches.hpp"

namespace ql3::cli::oncall {

// The results of plain_state().
inline constexpr std::array<const char*, 4> open_states = {"conflict", "unknown", "in flight",
                                                           "claimed"};

// A query for the attempts that need a decision. `cause` is conflict, left_running, unclear,
// unsent, abandoned or silent, and `check_at` the time until which the external system may act.
std::string undecided_attempts_query();

// The cause of a recent success without a permit.
inline constexpr const char* unpermitted_cause = "unpermitted";

struct AttemptFilter {
  Parameter state = {};  // one of open_states, or a standing
  Parameter action = {};
  Parameter cause = {};  // selects from the attempts that ql3 doctor reports, open or not
  std::size_t offset = 0;
  std::size_t limit = 100;
};

struct AttemptPage {
  std::vector<Attempt> attempts;
  bool is_capped = false;  // The request may have more finished attempts than were read.
};

// The oldest first. They have no outcomes and no arguments. These functions throw StoreError.
std::vector<Attempt> list_attempts(Connection& connection, const AttemptFilter& filter);
// The attempts with this UUID or request uid, and the open ones of this item.
AttemptPage search_attempts(Connection& connection, const std::string& search,
                            const AttemptFilter& filter);
// By plain_state().
std::map<std::string, std::int64_t> count_open_attempts(Connection& connection);

}  // namespace ql3::cli::oncall
