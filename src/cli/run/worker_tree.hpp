// The worker's command and all its descendants, as the keeper controls them.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>

#include <sys/types.h>

#include "cli/run/inherited.hpp"
#include "cli/run/launch.hpp"
#include "cli/run/pipe_readers.hpp"
#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

class WorkerTree {
 public:
  // Forks the worker in its own process group, where it waits for start(). The kernel kills that
  // group when this process dies. REQUIRES: this process has only one thread.
  WorkerTree(const Launch& launch, const Inherited& inherited);

  void start();
  bool started() const { return !gate_.write_end.open(); }

  pid_t command() const { return command_; }

  // Collects the state changes of children without waiting. False once no process is left.
  bool reap();
  // The command's wait status, once it has ended.
  std::optional<int> status() const { return status_; }

  // Signals the command, or the orphans if the command has ended. Their own children, such as a
  // program that a job runs, are theirs to stop.
  void forward(int signal);
  // The same for the command's process group.
  void forward_to_group(int signal);
  // Signals the orphans that this signal has not been forwarded to, except the readers of pipes.
  enum class Orphans { all, outside_group };
  void forward_to_new_orphans(int signal, Orphans which);
  PipeReaders& readers() { return readers_; }
  // False if a process could not be stopped.
  bool freeze() const;
  void resume() const;
  void kill() const;

 private:
  void signal_group(int signal) const;
  void hand_over_terminal() const;
  void report_stop(int signal) const;

  pid_t outer_group_;
  pid_t command_ = 0;  // also the process group
  Pipe gate_ = Pipe::make();
  Pipe death_guard_;
  std::optional<int> status_;
  std::map<int, std::set<std::string>> signalled_orphans_;  // their entries in /proc, by signal
  PipeReaders readers_;
};

}  // namespace ql3::cli::wrapper
