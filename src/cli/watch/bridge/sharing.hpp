// Publishes a watcher's results in the queue's database, and loads the results and requeues of the
// other watchers into a private server.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cli/watch/bridge/findings.hpp"
#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

struct Participant {
  std::string name;
  bool publishes = false;  // it supervises until it is stopped
  bool has_cache = false;  // its control database is a private server
};

// When the periodic exchange after `last` is due. All kinds get the same times, so that they can
// share statements.
Clock::Time next_exchange(Clock::Time last);

// Thread rule: one thread at a time.
class Sharing {
 public:
  Sharing(Participant self, const std::vector<Source>& sources, Findings& findings, Remote& queue,
          Connection& control);

  // These log their errors, because recovery does not depend on them. The history of the jobs
  // `requested`, an array, is loaded however old it is.
  void exchange(const std::string& kind, const std::string& requested);
  void exchange_if_due(const std::vector<std::string>& kinds);
  // Returns false if the database did not respond.
  bool announce_stop(const std::string& kind);
  void set_readable(const std::string& kind, bool is_readable) {
    shares_.at(kind).is_readable = is_readable;
  }

  // Whether other watchers are running, and none has published a result yet.
  bool is_checked_elsewhere(const std::string& kind) const {
    return shares_.at(kind).is_checked_elsewhere;
  }

 private:
  struct Share {
    bool is_due() const;

    Source source;
    std::optional<Clock::Time> exchanged;
    Findings::Summary found;
    Findings::Summary published;
    bool is_readable = true;
    bool was_readable = true;  // at the last exchange
    bool results_are_stored = false;
    std::string loaded_versions = "{}";
    Parameter loaded_entry;
    bool is_checked_elsewhere = false;
  };
  // Kinds that have the same shared tables.
  using Group = std::vector<Share*>;

  Share& current(const std::string& kind);
  Recurring publication(const Group& group, bool stopped);
  void exchange_group(const Group& group, const std::string& requested = "{}");
  void load(Share& share, const Result& shared, int row);

  const Participant self_;
  Findings& findings_;
  Remote& queue_;
  Connection& control_;
  std::map<std::string, Share> shares_;  // by kind
};

// Waits for a periodic report that is in flight, and prevents further ones from this process. One
// that followed a fatal fault would show ql3 doctor a running watcher that has exited.
void end_reports();

enum class Fault : std::uint8_t {
  own,  // of the watcher or its control database
  read  // the watcher runs, and cannot read the queue
};

// Marks the watcher as stopped, and tells ql3 doctor why. Returns false if the queue's database did
// not respond.
bool publish_fault(Remote& queue, const SourceName& source, const std::string& watcher,
                   const std::string& cause, Fault fault = Fault::own);

}  // namespace ql3::cli::watch
