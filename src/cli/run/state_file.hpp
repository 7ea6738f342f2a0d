// The files of --state DIR, one for each incarnation that has no exit record in the database yet.
// A file is locked while either process of its wrapper lives. Its first line is a JSON object that
// describes the start, and a second one is appended when the worker's tree has been reaped.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "cli/run/launch.hpp"
#include "client/base/process.hpp"

namespace ql3::cli::wrapper {

class StateFile {
 public:
  // Creates and locks this incarnation's file. Without --state, or after a warning that the
  // directory is unusable, the object does nothing.
  explicit StateFile(const Launch& launch);

  // False if a successor will not find the exit.
  bool note_exit(int wait_status) const;
  void remove() const;

 private:
  std::filesystem::path path_;
  Descriptor file_;
};

// An incarnation whose whole process tree is known to be gone.
struct Predecessor {
  Incarnation incarnation;
  int wait_status;
  std::filesystem::path file;  // to be removed once the database has the exit
  bool has_same_address;       // its connection string named the same host and port
};

// Those of the same role and database name. Logs once why it cannot use a file whose wrapper is
// gone, and removes such files after a week. Thread rule: one thread at a time, also for the next.
std::vector<Predecessor> ended_predecessors(const Launch& launch);

// This server does not know the predecessor's tag, so its file may belong to another server. It is
// left out of ended_predecessors() for a while.
void leave_for_another_server(const Predecessor& predecessor);

}  // namespace ql3::cli::wrapper
