// Stops the pipelines that have lost their parent. In "worker | tee log", the worker needs tee
// while it finishes its jobs. In "pg_dump | upload", the upload would take the end of its input for
// a success, and no exit status tells a true end from a false one. So an orphan that reads another
// process's output gets neither the stop signal nor that end, and is killed after its writers.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "cli/run/process_pipes.hpp"
#include "cli/run/processes.hpp"
#include "client/base/process.hpp"
#include "client/clock.hpp"

namespace ql3::cli::wrapper {

// Processes are named by their entries in /proc.
class PipeReaders {
 public:
  using Filter = std::function<bool(const ProcessEntry&)>;

  // Call it before a stop signal goes to `orphans`, which `is_addressed` has selected. It opens
  // the pipes that they write, so that their exit closes none, and notes the readers among them.
  // It decides once for each, because a later pipe belongs to a job that the orphan is finishing.
  void prepare_stop(const std::vector<ProcessEntry>& orphans, const Filter& is_addressed);

  bool contains(const std::string& process) const { return readers_.contains(process); }
  bool empty() const { return readers_.empty(); }

  // Kills the readers of each pipe that has had no writer for a second, and then closes that pipe.
  // With `writers_are_stuck`, the remaining writers do not count. Returns when the next is due.
  std::optional<Clock::Time> end_unfed(bool writers_are_stuck);

 private:
  struct Link {
    Descriptor write_end;  // not open while no writer is an orphan
    std::optional<Clock::Time> closes_at;
    bool reader_gets_signal = false;
  };

  void hold(const std::string& writer, int descriptor, PipeId pipe);
  void find_links(const std::vector<ProcessEntry>& tree, const std::set<std::string>& orphans);
  void hold_redirected_outputs(const std::vector<ProcessEntry>& tree,
                               const std::set<std::string>& orphans);
  void hold_other_inputs(const std::set<std::string>& orphans);
  std::set<PipeId> fed_pipes(const std::vector<ProcessEntry>& tree) const;

  std::map<PipeId, Link> pipes_;
  std::map<std::string, PipeId> readers_;
  std::set<std::string> decided_;
};

}  // namespace ql3::cli::wrapper
