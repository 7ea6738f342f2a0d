// Registers the incarnation and renews its lease in every table. It may block on the database, so
// it never runs on the thread that freezes the worker.
#pragma once

#include <functional>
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
    IncarnationTable table;
    Clock::Time lease_end;
    bool can_expire = false;
    Clock::Time prune_at = {};
    bool release_due = false;
    bool is_witness = false;
    bool is_troubled = false;  // a statement on it has just failed
    int breaks = 0;            // of the connection, at its last renewal
  };

  using TableFilter = std::function<bool(const Registration&)>;
  using TableFailure = std::function<void(const std::string& table, const StoreError&)>;

  Clock::Time next_round(Clock::Time began) const;
  Clock::Length retry_pause();
  void check_ability_to_freeze();
  void renew_all();
  void report_failure(const StoreError& error, Clock::Time began);
  void list_tables();
  void forget_dropped(const std::vector<IncarnationTable>& existing);
  void enroll(const IncarnationTable& table);
  void in_groups(const TableFilter& is_wanted, const std::function<void(TableGroup)>& work,
                 const TableFailure& fail);
  RenewalTerms renewal_terms(TableGroup group) const;
  void renew(TableGroup group);
  void apply(Registration& registration, const Renewal& renewal, Clock::Time sent);
  void take_stops();
  void witness();
  void follow_up();
  void clean_up(Registration& registration);
  std::optional<Clock::Time> lease_end() const;
  void publish();
  void warn(const std::string& message);

  const Launch& launch_;
  Registry& registry_;
  Lease& lease_;
  std::map<std::string, Registration> tables_;
  Clock::Time list_at_ = {};  // when to read the catalog again at the latest
  int listed_breaks_ = 0;     // a new connection may take another route
  bool will_freeze_;
  bool is_pooled_ = false;
  bool is_unproxied_ = false;
  bool is_stopping_ = false;
  std::optional<StoreError> failure_;  // of a renewal in this round
  bool missed_standby_ = false;        // that failure is a synchronous standby's absence
  int failed_rounds_ = 0;
  std::optional<Clock::Time> refused_since_;
  std::optional<Clock::Time> witness_at_;  // when another wrapper may next be presumed dead
  TagCheck tag_check_{launch_, registry_};
  std::set<std::string> warnings_;
  std::set<std::string> previous_warnings_;
};

}  // namespace ql3::cli::wrapper
