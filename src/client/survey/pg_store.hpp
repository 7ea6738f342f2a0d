// The survey calls of a database that has the extension.
#pragma once

#include <functional>
#include <mutex>
#include <set>

#include "client/connection.hpp"
#include "client/survey/store.hpp"

namespace ql3 {

// As ql3.workers shows it.
const char* worker_state_name(WorkerState state);

// Reads a server's clock with `query`, which runs the statement that it is given.
DatabaseTime measure_database_time(const std::function<Result(const char*)>& query);

class PgSurveyStore : public SurveyStore {
 public:
  explicit PgSurveyStore(ConnectionOptions options) : connection_(std::move(options)) {}

  DatabaseTime read_clock() override;
  SurveyBatch read_workers(const std::string& kind, const SurveyPosition& from) override;
  JobsByWorker read_jobs(const std::string& kind, const SurveyPosition& from,
                         std::span<const std::string> workers) override;
  std::vector<ClaimedTarget> claim_jobs(const ClaimRequest& request, const NamedJobs& jobs,
                                        const ClaimToken& token, Clock::Length limit) override;
  bool report(const std::string& owner, const std::string& kind, std::chrono::seconds valid_for,
              const WorkerResults& results) override;
  SightingsByName read_sightings(const std::string& kind,
                                 std::span<const std::string> names) override;
  void record_sightings(const std::string& kind, const SightingsByName& sightings,
                        std::span<const std::string> used_names) override;
  void listen_for_exits() override;
  bool await_exit(Clock::Time until, std::stop_token stop) override;

  // The attached kinds that this role may supervise.
  std::set<std::string> attached_kinds();

  // The JSON text that ql3_stop_overdue returns; empty if no stop was due.
  std::string stop_overdue(const std::string& kind);

  // This connection is idle while a batch is concluded, so it can take a part of it.
  std::vector<Concluded> conclude_page(const Holder& holder,
                                       std::span<const Conclusion> conclusions,
                                       Clock::Length limit);

 private:
  Result query(const std::string& statement, const std::vector<Parameter>& parameters,
               Clock::Length limit = std::chrono::seconds(10));

  std::mutex mutex_;
  Connection connection_;
};

}  // namespace ql3
