// The jobs of a kind in a control database, which may be the private server of a watcher.
#pragma once

#include "cli/oncall/job_store.hpp"

namespace ql3::cli::stores {

class ExtensionStore final : public oncall::JobStore {
 public:
  // For set_paused(), an empty kind means all.
  ExtensionStore(Connection& control, std::string kind)
      : JobStore(std::move(kind)), control_(control) {}

  std::vector<oncall::Job> list(const oncall::JobFilter& filter) override;
  std::vector<oncall::Detail> explain(const std::string& id) override;
  bool can_read_logs() override;
  std::vector<oncall::Row> read_logs(const std::string& query, const std::string& id) override;
  std::optional<std::int64_t> version_of(const std::string& id) override;
  std::vector<oncall::Target> select(const std::string& state, const std::string& matching,
                                     int limit) override;
  bool is_releasable(const std::string& id) override;
  void set_parked(std::span<oncall::Target> targets, bool is_parked,
                  const std::string& reason) override;
  bool set_paused(bool is_paused, const std::string& reason) override;
  std::optional<oncall::Hold> hold_of(const std::string& id) override;
  bool end_hold(const std::string& id, const std::string& token,
                const std::string& reason) override;
  void requeue(std::span<oncall::Requeue> items, const std::string& reason, bool force) override;
  Connection* stopping_extension() override;

 private:
  std::vector<oncall::Row> change(const std::string& statement,
                                  const std::vector<Parameter>& parameters);
  void requeue_one(oncall::Requeue& item, const std::string& reason, bool force);

  Connection& control_;
};

}  // namespace ql3::cli::stores
