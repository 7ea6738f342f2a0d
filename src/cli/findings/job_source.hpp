// The stores of one examination, which learns of each shared kind as it proceeds.
#pragma once

#include "cli/findings/supervision.hpp"
#include "cli/oncall/crash_loops.hpp"
#include "cli/oncall/table_jobs.hpp"
#include "cli/oncall/stores/shared_store.hpp"

namespace ql3::cli::findings {

// Every call throws StoreError.
class JobSource {
 public:
  JobSource(Connection* control, oncall::QueueFacts& facts);

  // From now on, the other functions also read this kind from the queue's database.
  stores::SharedStore& share(const watch::SourceName& name) {
    return shared_.try_emplace(name.kind, name, queue_, facts_).first->second;
  }

  std::optional<oncall::Job> find(const std::string& kind, const std::string& id);
  std::optional<oncall::CrashLoop> crash_loop(const std::string& kind);
  // The jobs whose workers have crashed one after another in the last hour, oldest first.
  std::vector<std::string> successive_crashes(const std::string& kind);
  std::vector<oncall::DelayedJob> delayed_jobs(const std::string& kind) {
    return oncall::read_delayed_jobs(&facts_, kind);
  }
  // Up to a thousand parked jobs that the source no longer lists.
  std::vector<oncall::Target> unlisted_parks(const std::string& kind,
                                             const oncall::KindCounts& counts);
  std::optional<std::string> invalid_row(const watch::SourceName& name) {
    return watch::find_invalid_row(queue_, name);
  }

 private:
  std::vector<oncall::Job> list(const std::string& kind, oncall::JobFilter filter);

  Connection* control_;
  oncall::QueueFacts& facts_;
  watch::Remote queue_;
  std::map<std::string, stores::SharedStore> shared_;
  std::optional<std::vector<oncall::Row>> loops_;  // of all kinds of the control database
};

}  // namespace ql3::cli::findings
