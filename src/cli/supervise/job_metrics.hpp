// The metrics that come from the database: findings, jobs by state, and time to recovery.
#pragma once

#include <chrono>
#include <deque>
#include <future>
#include <string>
#include <vector>

#include <prometheus/collectable.h>
#include <prometheus/metric_family.h>

#include "cli/findings/examiner.hpp"
#include "client/connection.hpp"

namespace ql3::cli {

// Only a scrape starts a read. Each database has a separate connection and thread for it, so a slow
// one delays neither the supervisor nor, beyond two seconds, the scrape.
// Thread rule: one thread at a time.
class JobMetrics final : public prometheus::Collectable {
 public:
  JobMetrics(const std::vector<std::string>& dsns, const std::vector<std::string>& queue_dsns,
             const findings::ExaminerOptions& examining);

  std::vector<prometheus::MetricFamily> Collect() const override;

  // Waits briefly for the reads in progress. If it returns false, the destructor would block.
  bool finish_reads() const;

 private:
  using Timer = std::chrono::steady_clock;

  struct Reading {
    std::vector<prometheus::MetricFamily> families;  // empty after a failure
    std::string failure;
    Timer::time_point ended;
  };

  struct Database {
    Database(std::string number, std::optional<ConnectionOptions> control, ConnectionOptions queue,
             const findings::ExaminerOptions& examining)
        : cell(std::move(number)),
          connection(std::move(control)),
          facts(std::move(queue)),
          examiner(facts, examining) {}

    Reading read();
    void take_reading(Timer::time_point deadline);

    const std::string cell;
    std::optional<Connection> connection;  // to the control database
    oncall::QueueFacts facts;
    findings::Examiner examiner;
    Reading latest;
    Timer::time_point started;
    std::future<Reading> pending;
  };

  mutable std::deque<Database> databases_;
};

}  // namespace ql3::cli
