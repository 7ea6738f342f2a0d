// A transition returns only whether it changed the job. It can report how in a notice:
//   RAISE INFO 'job %: requeued', id USING ERRCODE = 'QL001';
// A preset says 'kind %: requeued' once, for all jobs of the batch that get no notice of their own.
#pragma once

#include <cstddef>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "cli/supervise/job_events.hpp"
#include "client/connection.hpp"

namespace ql3::cli {

// The notices of one call to conclude a batch. Thread rule: any thread.
class FateNotices {
 public:
  // Connections with the returned options send their notices here, and must not outlive this.
  ConnectionOptions collect_from(ConnectionOptions options);

  void clear();
  void forget(const std::string& id);

  // A job's notice names no kind. `jobs_with_same_id` counts within the batch.
  JobFate fate_of(const std::string& kind, const std::string& id,
                  std::size_t jobs_with_same_id) const;

 private:
  void add(std::string_view message);

  mutable std::mutex mutex_;
  std::map<std::string, std::vector<JobFate>> fates_;  // by id
  std::map<std::string, JobFate> defaults_;            // by kind
};

}  // namespace ql3::cli
