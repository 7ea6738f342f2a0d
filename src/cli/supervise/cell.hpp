// One control database of a supervise command.
// This folder: the parts of ql3 supervise that are not in the library.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/evidence/loss_timer.hpp"
#include "cli/supervise/backlog_observer.hpp"
#include "cli/supervise/detached_kinds.hpp"
#include "cli/supervise/job_log.hpp"
#include "cli/supervise/options.hpp"
#include "cli/supervise/overruns.hpp"
#include "cli/supervise/probes.hpp"
#include "cli/supervise/progress_log.hpp"
#include "cli/supervise/service_manager.hpp"
#include "client/candidates.hpp"
#include "client/pg_claim_store.hpp"
#include "client/probe.hpp"
#include "client/supervisor.hpp"
#include "client/survey/pg_store.hpp"
#include "client/survey/presence.hpp"
#include "client/survey/surveyor.hpp"

namespace ql3::cli {

// What a cell reports, from its own thread.
struct CellEvents {
  // It has looked at its database for the first time.
  std::function<void()> started;
  std::function<void(int cell, int pass, const PassReport&, const Presumptions&)> passed;
};

// Replacements for a cell's own stores, when the jobs are not in the control database.
struct CellStores {
  SurveyStore* surveys = nullptr;
  ClaimStore* claims = nullptr;
  Presence::Exchange presence;
  // Whether jobs are running that the control database does not list.
  std::function<bool()> has_unlisted_jobs;
  // Whether a kind is detached from the queue's database at present. It must not block.
  std::function<bool(const std::string& kind)> is_detached = {};
  // Collects from the connection on which `claims` runs the transitions.
  FateNotices* notices = nullptr;
  OverrunCheck::StopOverdue stop_overdue = {};
  TakeDelivery take_delivery = {};
  // The last step of the start. It may be repeated, and may throw StoreError.
  std::function<void()> take_over = {};
};

// A cell shares nothing with the others, so that a slow or broken one holds up nobody.
class Cell {
 public:
  // `number` names it in output: a dsn may hold a password.
  // `probes` and `pulse` outlive the cell.
  Cell(int number, const std::string& dsn, const SuperviseOptions& options,
       const ProbeChoice& probes, Pulse& pulse, const CellStores& stores);

  // Passes as the options say, until done or `shutdown`; the exit code. What is wrong at the start
  // is thrown: at once when there is no server that takes writes or the error is not retryable,
  // else when it lasts as long as a lease. Where other cells are to run for good it is waited
  // out, and reported as a failed pass 0.
  int run(const Shutdown& shutdown, const CellEvents& events);

  std::size_t abandoned_probes() const { return supervisor_ ? supervisor_->abandoned_probes() : 0; }

 private:
  ConnectionOptions connection(const std::string& dsn);
  void assemble(const std::vector<std::string>& kinds);
  void first_look();
  void survey(std::stop_token stop);
  bool is_for_good() const;
  // False when a stop came before it could begin.
  bool begin(const Shutdown& shutdown, const CellEvents& events);
  // Returns whether a kind was detached or attached again.
  bool follow_attachments(bool rejected);
  void report_or_hold(PassReport& report, int pass, const CellEvents& events);
  void report_held_pass();
  void report_pass(PassReport& report, int pass, const CellEvents& events);
  int ended(const PassReport& report) const;

  const int number_;
  const std::string dsn_;
  const SuperviseOptions& options_;
  const ProbeChoice& probes_;
  Pulse& pulse_;
  // Begins each line of the log if there are several databases.
  const std::string prefix_;
  const bool is_bridged_;
  FateNotices notices_;
  PgClaimStore claims_;
  PgClaimStore renewal_;
  PgCandidateSource candidates_;
  PgSurveyStore surveys_;
  Presence presence_;
  std::vector<Presence::Duty> duties_;
  Surveyor surveyor_;
  BacklogObserver observer_;
  JobLog job_log_;
  ProgressLog progress_;
  // Reports a pass whose outcomes had not arrived when it ended.
  std::function<void()> held_pass_;
  const std::function<bool()> has_unlisted_jobs_;
  const std::function<void()> take_over_;
  std::vector<std::string> kinds_;
  DetachedKinds detached_;
  OverrunCheck overruns_;
  std::map<std::string, std::shared_ptr<LossTimer>> loss_timers_;
  // Absent until the database has named its presets, if no option names a kind.
  std::optional<RecoverySupervisor> supervisor_;
};

}  // namespace ql3::cli
