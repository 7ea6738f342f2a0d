// What becomes of a worker's processes at a stop, or when its command has ended: the table
// "Leftover processes" of docs/6-reference/exits.md. Nothing here performs I/O or reads a clock.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "client/clock.hpp"
#include "client/duration.hpp"

namespace ql3::cli::wrapper {

// How long the outer process waits for the database to tell whether the worker has a job.
inline constexpr Milliseconds job_answer_wait{2500};

struct LeftoverFacts {
  struct CommandEnd {
    int wait_status = 0;
    Clock::Time at;
  };

  Milliseconds stop_timeout{0};  // zero: none
  Milliseconds patience{0};      // how long they may take to show that one is a worker
  bool ends_container = false;   // the container ends with the wrapper

  std::optional<Clock::Time> signalled_at = {};  // the wrapper's first stop signal
  std::optional<Clock::Time> grace_end = {};     // of a stop by ql3
  bool is_wrapper_killed = false;
  // Nothing while the command runs, or a worker that the wrapper has signalled in its place.
  std::optional<CommandEnd> end = {};

  std::optional<bool> has_job = {};                // an answer that the database has just given
  std::optional<Clock::Time> worker_seen_at = {};  // when one of them last looked like a worker
  bool is_doomed = false;  // the platform kills them, without a stop signal, once the wrapper exits

  bool is_stopping() const { return signalled_at || grace_end; }
};

struct LeftoverDecision {
  enum class Fate : std::uint8_t {
    kill,  // and record the exit
    stay,  // the keeper goes on watching them
    leave  // they run on, and no exit is recorded
  };

  Fate fate = Fate::stay;
  std::string reason = {};  // of a kill
};

LeftoverDecision decide_about_leftovers(const LeftoverFacts& facts, Clock::Time now);

// When a stop's time is up.
std::optional<Clock::Time> stop_deadline(const LeftoverFacts& facts);

// Whether the command has ended in such a way that the decision needs the database's answer.
bool depends_on_job(const LeftoverFacts& facts);

}  // namespace ql3::cli::wrapper
