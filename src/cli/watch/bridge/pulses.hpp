// Tells which presets need not be read; see queues/trigger/pulse.sql.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

// Thread rule: one thread at a time.
class Pulses {
 public:
  using ByKind = std::map<std::string, std::string>;

  Pulses(Remote& queue, const std::map<std::string, Source>& sources)
      : queue_(queue), sources_(sources) {}

  // Begins a round of surveys. A kind is missing if its pulse is NULL or could not be read. It is
  // then surveyed, which reports the failure.
  ByKind read();

  // Whether the kind is known to be still empty. In each round that is false for the one that was
  // read longest ago, because only a read finds damage, or a job that has bypassed the trigger.
  bool is_vacant(const std::string& kind);
  // Call the first before a read of the source, and the second if that has found no job.
  void note_read(const std::string& kind) { std::erase(empty_, kind); }
  void note_empty(const std::string& kind);

 private:
  // Calls a function of each kind, with one statement for each owner. NULL results are left out.
  ByKind call(std::string Source::*function);

  Remote& queue_;
  const std::map<std::string, Source>& sources_;
  std::map<std::string, Clock::Time> resumes_;  // by kind, if its last call failed
  std::vector<std::string> empty_;              // in the order of their last reads
  // Of the current round.
  ByKind pulses_;
  std::optional<ByKind> vacancies_;
  std::string turn_;
};

}  // namespace ql3::cli::watch
