// Registers the incarnation and renews its lease in every table. It may block on the database, so
// it never runs on the thread that freezes the worker.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <vector>

#include "cli/run/launch.hpp"
#include "cli/run/lease.hpp"
#include "cli/run/registry.hpp"
#include "cli/run/tag_check.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

class Renewer {
 public:
  Renewer(const Launch& launch, Registry& registry, Lease& lease)
      : launch_(launch), registry_(registry), lease_(lease), will_freeze_(!launch.no_freeze) {}

  void run(const std::stop_token& stop);
  bool registered() const { return !tables_.empty(); }

 private:
  struct Registration {
    Clock::Time lease_end;
    bool can_expire = false;
    Clock::Time prune_at = {};
    bool release_due = false;
    bool has_stops = false;
  };

  void check_ability_to_freeze();
  void renew_all();
  void report_failure(const StoreError& error, Clock::Time began);
  void forget_dropped(const std::vector<IncarnationTable>& existing);
  void enroll(const std::string& table);
  void renew(const std::string& table);
  void take_stops();
  void follow_up();
  void clean_up(const std::string& table, Registration& registration);
  std::optional<Clock::Time> lease_end() const;
  void publish();
  void warn(const std::string& message);

  const Launch& launch_;
  Registry& registry_;
  Lease& lease_;
  std::map<std::string, Registration> tables_;
  bool will_freeze_;
  bool is_pooled_ = false;
  bool is_stopping_ = false;
  std::optional<StoreError> failure_;  // of a renewal in this round
  std::optional<Clock::Time> refused_since_;
  TagCheck tag_check_{launch_, registry_};
  std::set<std::string> warnings_;
  std::set<std::string> previous_warnings_;
};

}  // namespace ql3::cli::wrapper
