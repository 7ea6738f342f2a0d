// What needs attention in one database, grouped by cause. This folder is --notify.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "cli/inspect/reader.hpp"
#include "cli/oncall/queue_facts.hpp"

namespace ql3::cli::notify {

struct Cause {
  std::string database;
  std::string kind;
  std::string state;  // of "ql3 status --json", or a check of "ql3 doctor --json"
  std::string text;
};

// By a key that stays the same for as long as the cause does.
using Causes = std::map<std::string, Cause>;

// Thread rule: one thread at a time.
class Attention {
 public:
  // `control` has the extension, and may be the queue's database. No `kinds` means all.
  Attention(const ConnectionOptions& control, const ConnectionOptions& queue, std::string name,
            std::vector<std::string> kinds, std::int64_t max_wait);

  // A database that cannot be read is a cause, and ends none of the earlier ones.
  const Causes& read();

 private:
  bool is_watched(const std::string& kind) const;
  void add(Causes& causes, const std::string& kind, const std::string& state,
           const std::string& place, const std::string& text);
  void read_problems(Causes& causes);
  void read_findings(Causes& causes);

  Connection control_;
  inspect::QueueReader queue_;
  oncall::QueueFacts facts_;
  const std::string key_;
  std::string name_;
  const std::vector<std::string> kinds_;
  const std::int64_t max_wait_;
  std::map<std::string, int> repeats_;
  Causes latest_;
  bool has_warned_ = false;
};

}  // namespace ql3::cli::notify
