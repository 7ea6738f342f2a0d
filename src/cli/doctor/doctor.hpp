// ql3 doctor: if a worker died now, would its jobs come back? See docs/3-operate/doctor.md.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cli/inspect/reader.hpp"
#include "cli/oncall/wording.hpp"

namespace ql3::cli::doctor {

enum class Severity : std::uint8_t { ok, warn, fail };

// "ok", "warn" or "fail".
const char* name_of(Severity severity);

struct Finding {
  Severity severity;
  std::string check;    // a stable name, for programs
  std::string kind;     // empty if it concerns the whole database
  std::string subject;  // a worker or a queue, if the text needs one
  std::string text;
  std::string fix = {};

  // The text and the fix.
  std::string sentence() const { return fix.empty() ? text : text + ": " + fix; }
};

struct Diagnosis {
  std::string database;
  std::vector<std::string> kinds;
  oncall::Seconds watcher_seen;   // of the kind whose watcher was seen longest ago
  std::vector<Finding> findings;  // failures last

  // "database shop, queue pg_boss, watcher seen 2 s ago".
  std::string headline() const;
  bool has_failure() const;
  // The findings for a screen, with the kind as the subject where that helps. More than ten with
  // the same text become one.
  std::vector<Finding> condensed() const;
};

inline constexpr std::int64_t default_max_wait = 300;  // seconds

// Throws StoreError if the database cannot be reached. What cannot be read is a failure.
Diagnosis diagnose(inspect::QueueReader& reader, std::int64_t max_wait);

}  // namespace ql3::cli::doctor
