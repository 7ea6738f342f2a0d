// What a supervisor counts, for Prometheus to scrape.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "cli/findings/examiner.hpp"
#include "cli/supervise/job_events.hpp"
#include "client/supervisor.hpp"

namespace ql3::cli {

class JobMetrics;

// Serves /metrics on `address` ("127.0.0.1:9188", "[::1]:9188"; port 0: any, see the log) for
// as long as it lives, on a thread of its own. A scrape also reads JobMetrics from `dsns`.
// Thread rule: any thread.
class Metrics {
 public:
  // std::invalid_argument when it cannot listen there.
  Metrics(const std::string& address, const std::vector<std::string>& dsns,
          const std::vector<std::string>& queue_dsns, const findings::ExaminerOptions& examining);
  ~Metrics();
  Metrics(const Metrics&) = delete;
  Metrics& operator=(const Metrics&) = delete;

  // Throws what the constructor would for this address, and serves nothing.
  static void try_address(const std::string& address);

  // Counts what a pass did. `cell` is the number of its database.
  void count(int cell, const PassReport& report, const Presumptions& presumed);

  // Stops serving, and must be the last call. False if a read hangs and would block the destructor.
  bool stop();

 private:
  struct Registered;
  static std::unique_ptr<Registered> listen_on(const std::string& address);

  std::shared_ptr<JobMetrics> jobs_;
  std::unique_ptr<Registered> registered_;
};

}  // namespace ql3::cli
