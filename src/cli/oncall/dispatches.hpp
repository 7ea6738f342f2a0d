// Dispatch attempts as an operator sees them.
#pragma once

#include "cli/oncall/query.hpp"

namespace ql3::cli::oncall {

struct Attempt {
  std::string uuid;
  std::string request;
  std::string item;
  std::string standing;  // the label that is shown
  std::string state;     // the value that ql3_dispatch_override expects
  std::string action;
  std::string arguments;
  std::string caller;
  std::string caller_outcome;
  std::string probe_outcome;
  std::string operator_outcome;
  std::string detail;
  Seconds age;

  bool is_undecided() const {
    return state == "claimed" || state == "unknown" || standing == "conflict";
  }
  bool reported_no_success() const {
    return caller_outcome == "failed" || caller_outcome == "unknown";
  }
};

// `search` is an attempt's UUID or a request uid.
std::vector<Attempt> find_attempts(Connection& connection, const std::string& search);

std::string meaning_of_standing(const std::string& standing);
std::string summary_of(const Attempt& attempt);
std::vector<Suggestion> suggestions_for(const Attempt& attempt);

// For to_char() of a time in UTC.
inline constexpr const char* exact_utc_format = R"(YYYY-MM-DD"T"HH24:MI:SS.US"Z")";

// Takes the parameters of ql3_dispatch_override, but also accepts a standing as the expected state.
inline constexpr const char* override_statement =
    "SELECT coalesce((SELECT ql3.ql3_dispatch_override($1::uuid, expected.state, $3::text, "
    "$4::text)"
    " FROM (SELECT $2::text WHERE $2::text NOT IN ('in flight', 'overdue', 'conflict') UNION ALL"
    " SELECT state FROM ql3.dispatches_open WHERE attempt = $1::uuid AND standing = $2::text"
    " LIMIT 1) AS expected (state)), 'stale')";

}  // namespace ql3::cli::oncall
