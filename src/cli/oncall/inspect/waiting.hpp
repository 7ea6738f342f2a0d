// Jobs that are due, and that no worker has taken yet.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "cli/oncall/inspect/reader.hpp"

namespace ql3::cli::inspect {

// Why a queue that looks stalled may not be.
enum class StallDoubt : std::uint8_t {
  none,
  deleted_jobs,  // a job was taken and has been deleted, so its queue is not known
  hidden_pause,  // the library is running, and does not store its pauses
};

struct WaitingGroup {
  std::string name;  // of a queue within the kind, or of the oldest job; may be empty
  std::int64_t jobs = 0;
  std::int64_t oldest_wait = 0;  // in seconds
  bool is_busy = false;          // each of its workers is running a job
};

struct Waiting {
  bool is_defined = false;  // false for a table without --waiting
  std::int64_t limit = 0;   // in seconds
  WaitingGroup all;
  std::int64_t undated = 0;  // waiting jobs whose due time is NULL, which `all` leaves out
  // The queues in which a job has waited for the limit, and none was taken in that time.
  std::vector<WaitingGroup> stalled;
  StallDoubt doubt = StallDoubt::none;
  bool hides_pauses = false;
  // Requeued jobs that have not started again within the limit, although they do not wait in line.
  WaitingGroup stranded;
  // Due jobs that cannot start because another has failed. The name is that of a failed job.
  WaitingGroup blocked;
};

// Without `max_wait`, in seconds, it only counts. Throws StoreError.
Waiting read_waiting(QueueReader& reader, const presets::Queue& queue,
                     std::optional<std::int64_t> max_wait);

}  // namespace ql3::cli::inspect
