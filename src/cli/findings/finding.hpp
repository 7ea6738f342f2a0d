// The one model of what ql3 reports. ql3 doctor, status, top, web, --notify and the metrics select
// from a Report and print it; none of them has a check of its own.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/oncall/open_dispatches.hpp"
#include "cli/queue_db/registration.hpp"
#include "cli/oncall/given_up.hpp"
#include "cli/oncall/overview.hpp"
#include "cli/oncall/postponed.hpp"

namespace ql3::cli::findings {

enum class Severity : std::uint8_t { ok, warn, fail };

// "ok", "warn" or "fail".
const char* name_of(Severity severity);

struct Finding {
  Severity severity;
  std::string check;    // a stable name, for programs
  std::string kind;     // empty if it concerns the whole database
  std::string subject;  // a worker, a host or a queue, if the text needs one
  std::string text;
  std::string fix = {};  // with a remedy, what precedes that
  std::optional<oncall::Suggestion> remedy = {};

  // The name under which ql3 status and --notify have released it, if that is not `check`. With
  // one, a warning needs attention too.
  std::string state = {};
  // It is about the setup or about this login, so ql3 status --check does not fail on it.
  bool is_advisory = false;
  bool is_event = false;   // ql3 has acted, which --notify reports once
  std::string title = {};  // precedes the text, and includes the kind and the subject
  std::optional<oncall::Suggestion> next = {};  // tells more

  // For a finding about jobs or a dispatch.
  std::string id = {};  // of one of them
  std::string host = {};
  std::int64_t count = 1;
  std::string example = {};  // that job, with its type and age
  std::string advice = {};   // from its source
  std::string reason_code = {};
  oncall::Seconds check_age = {};
  oncall::Seconds silent_for = {};      // since the last renewal of the jobs' wrappers
  oncall::AttemptFilter attempts = {};  // selects the dispatches
  std::vector<oncall::GivenUpJob> given_up = {};
  std::vector<oncall::PostponedJob> postponed = {};

  // For a healthy worker: the text in two parts, so that a screen can state the second only once.
  std::string result = {};
  std::vector<std::string> assumptions = {};

  bool needs_attention() const {
    return !is_advisory && (severity == Severity::fail || !state.empty());
  }
  const std::string& status_name() const { return state.empty() ? check : state; }
  Finding of(std::string its_kind, std::string its_subject = {}) const;
  // For the commands that its text quotes from a preset.
  void add_database_in_use();
  // The title, or else the kind and the subject.
  std::string heading() const;
  // The fix with its command. `dsn` is the value of --dsn.
  std::string full_fix(const std::string& dsn) const;
};

Finding warning(const char* check, const std::string& text, const std::string& fix);
Finding failure(const char* check, const std::string& text, const std::string& fix = {});
Finding advisory(Finding finding);

struct Report {
  oncall::Overview overview;  // of the control database, and of `shared_sources`
  std::string database;       // the queue's; empty while it cannot be reached
  std::vector<std::string> kinds;
  std::vector<std::string> kinds_of_wrappers;     // those that the wrappers recover
  std::vector<watch::SourceName> shared_sources;  // the overview has them from ql3_watch_*
  bool sees_watchers = false;
  oncall::Seconds watcher_seen;   // of the kind whose watcher was seen longest ago
  std::vector<Finding> findings;  // the system's, then jobs by their number, then dispatches

  bool has_failure() const;
  std::vector<Finding> attention() const;
  // The other findings that ql3 status shows.
  std::vector<Finding> warnings() const;
  // The kinds whose jobs this login cannot see.
  std::vector<std::string> unread_kinds() const;
  // "3 items need attention", or else what was checked. It also names a halt of dispatch, and
  // dispatches that this login cannot see.
  std::string headline() const;
  // Whether this login has seen everything, and has found no problem.
  bool is_all_clear() const;
};

// For a screen: the healthy workers with the same result become one finding, without its
// assumptions.
std::vector<Finding> with_workers_grouped(const std::vector<Finding>& findings);
// Those assumptions as one sentence, or an empty string.
std::string assumptions_text(const std::vector<Finding>& findings);

// For a screen: more than ten findings that differ only in their subjects become one.
std::vector<Finding> condensed(const std::vector<Finding>& findings);

}  // namespace ql3::cli::findings
