// Reads the rows that a claim needs from the queue's database. After a mass failure, it reads those
// of the next claims in the same round trip.
#pragma once

#include <deque>
#include <functional>
#include <map>
#include <string>
#include <vector>

#include "cli/queue_db/source.hpp"

namespace ql3::cli::watch {

// For one kind. Thread rule: one thread at a time.
class ReadAhead {
 public:
  using Query = std::function<Result(const std::string&)>;

  // The jobs that follow those of the next read().
  void expect(const std::deque<SurveyedJob>& jobs);
  bool has_backlog() const { return !expected_.empty(); }

  // A JSON array with the mirror rows of those jobs that are still running. No row is older than a
  // second, or returned twice. Without ids, it only tests the query. Throws what `query` throws.
  std::string read(const Source& source, const std::vector<std::string>& ids,
                   const std::vector<std::string>& lost_ats, const Query& query);

 private:
  struct Row {
    std::string lost_at;
    std::string json;  // empty if the source no longer lists the job
  };

  bool has_rows(const std::vector<std::string>& ids,
                const std::vector<std::string>& lost_ats) const;
  void fetch(const Source& source, std::vector<std::string> ids, std::vector<std::string> lost_ats,
             const Query& query);

  std::vector<SurveyedJob> expected_;
  std::map<std::string, Row> rows_;  // by id
  Clock::Time fetched_;
  std::size_t jobs_ahead_ = 0;
};

}  // namespace ql3::cli::watch
