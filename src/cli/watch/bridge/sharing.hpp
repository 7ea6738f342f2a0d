// Publishes a watcher's results in the queue's database, and loads the results and requeues of the
// other watchers into a private server.
#pragma once

#include <optional>
#include <string>

#include "cli/watch/bridge/findings.hpp"
#include "cli/watch/bridge/source.hpp"

namespace ql3::cli::watch {

struct Participant {
  std::string name;
  bool publishes = false;  // it supervises until it is stopped
  bool has_cache = false;  // its control database is a private server
  bool supervises = true;
};

// One kind's share of that. Thread rule: one thread at a time.
class Sharing {
 public:
  Sharing(Participant self, Source source, Findings& findings, Remote& queue, Connection& control);

  // These log their errors, because recovery does not depend on them. The history of the jobs
  // `requested`, an array, is loaded however old it is.
  void exchange(const std::string& requested = "{}");
  void exchange_if_due();
  // Returns false if the database did not respond.
  bool announce_stop();
  void set_readable(bool is_readable) { is_readable_ = is_readable; }

  // Whether other watchers are running, and none has published a result yet.
  bool is_checked_elsewhere() const { return is_checked_elsewhere_; }

 private:
  Recurring publication(const Findings::Summary& found, bool stopped);

  const Participant self_;
  const Source source_;
  Findings& findings_;
  Remote& queue_;
  Connection& control_;

  std::optional<Clock::Time> exchanged_;
  Findings::Summary published_;
  bool is_readable_ = true;
  bool was_readable_ = true;  // at the last exchange
  bool results_are_stored_ = false;
  std::string loaded_versions_ = "{}";
  std::string loaded_entry_;
  bool is_checked_elsewhere_ = false;
};

}  // namespace ql3::cli::watch
