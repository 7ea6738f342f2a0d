// Statements that a watcher repeats all day, and that each session of the server plans only once.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "client/clock.hpp"

namespace ql3::cli::watch {

// One transaction. Whatever changes from call to call must be an argument.
class Recurring {
 public:
  // Returns an SQL expression for the value, or for NULL if it is empty. It reads a setting,
  // because a statement with parameters gets a generic plan only by force, which Citus cannot
  // always obey.
  std::string argument(std::string_view value, std::string_view type = "text");
  void add(std::string statement) { statements_.push_back(std::move(statement)); }
  bool is_empty() const { return statements_.empty(); }

  // The script that prepares nothing.
  std::string plain_script() const;

 private:
  friend class KeptPlans;

  std::string settings() const;

  std::vector<std::string> arguments_;
  std::vector<std::string> statements_;
};

// The prepared statements of one direct connection. Thread rule: one thread at a time.
class KeptPlans {
 public:
  // The script that executes the prepared statements, and first prepares those that the session may
  // lack. Empty if the plain script must run. `backend` is from Connection::own_backend().
  std::string script(const Recurring& call, int backend);
  // Whether that script has a short time limit, because one of its plans may be outdated.
  bool reuses_plan() const { return reuses_plan_; }

  // A plan is kept while it runs quickly, unless the server has rejected its EXECUTE.
  void note_run(const Recurring& call, Clock::Length length, bool was_rejected = false);
  // Call this after an error, which may have come before a PREPARE.
  void forget_session();
  // Runs only plain scripts for a while.
  void suspend();

 private:
  struct Plan {
    Clock::Time usable_from;
    // Until then, the session `backend_` is known to have it. Zero if it must be planned again.
    Clock::Time checked_until;
  };

  std::map<std::string, Plan> plans_;  // by statement
  Clock::Time suspended_until_;
  int backend_ = 0;
  bool reuses_plan_ = false;
};

}  // namespace ql3::cli::watch
