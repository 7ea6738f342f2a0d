// The work of one pass on its page: probing, settling, giving back.
// This folder: what a supervisor does with the page that it has claimed.
#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/pass/claim_page.hpp"
#include "client/pass/decision.hpp"
#include "client/pass/held_page.hpp"
#include "client/pass/probe_thread.hpp"
#include "client/pass/quota.hpp"
#include "client/supervisor.hpp"

namespace ql3 {

// What a pass works with. All of it outlives the pass.
struct PassTools {
  const SupervisorOptions& options;
  Stores stores;
  ProbeThreads& probes;
  // Of what may be put back; nullptr where there is no bound.
  Quota* quota;
  const Tell& listener;
  Clock& clock;
};

// Lives for one run().
class Pass {
 public:
  // `claimed` is when the page was asked for.
  Pass(const PassTools& tools, const Shutdown& shutdown, Page page, Clock::Time claimed);

  // Every target of the page ends in report.targets.
  void run(PassReport& report);

 private:
  // A target waits to be asked about; a probe looks at it; its end is decided; it was judged, but
  // is to be given back like what still waits; it has ended.
  enum class Progress { waiting, asked, judged, kept, ended };
  // Why a question is over.
  enum class Ending { answered, timed_out, lost, late, cancelled };

  // Targets of one kind, for its probe, and their places in the page.
  struct Group {
    std::string kind;
    Targets targets;
    std::vector<std::size_t> places;
  };

  struct Judged {
    std::size_t at;
    Decision decision;
    bool is_counted = false;  // in the quota
  };

  bool may_begin(std::size_t at) const;
  void judge(const std::string& kind);
  // False when the page broke off: targets without an answer are to be asked about alone.
  bool ask(const Group& group, std::size_t first, std::size_t count);
  Ending await(ProbeThread& probe, const Group& group, std::span<const std::size_t> asked);
  // Decides about what was answered so far.
  void take_answers(ProbeThread& probe, const Group& group);
  void decide_about(std::size_t at, const ProbeAnswer& answer);
  void decided(std::size_t at, std::string_view verdict, Decision decision);

  // Ends what was judged: tries once, or, when it is the last chance, for as long as a lease.
  void commit(bool is_last);
  std::vector<Judged*> to_conclude();
  std::vector<Judged*> to_settle();
  void conclude(std::vector<Judged*> some);
  void settle(std::vector<Judged*> some);
  void act_on(Concluded word, Judged& one);
  // Takes away what is over; the longest time that a statement about the rest may
  // take.
  Clock::Length drop_late(std::vector<Judged*>& some);
  void give_up(const StoreError& error);

  void keep(std::size_t at, std::string_view why);
  void give_back_waiting();
  void end(std::size_t at, TargetEnd how, std::string note, bool listed = true);

  const PassTools& tools_;
  const SupervisorOptions& options_;
  Clock& clock_;
  const Shutdown& shutdown_;
  Page page_;
  const Clock::Time claimed_;
  const std::shared_ptr<Signal> signal_;
  HeldPage held_;
  std::vector<Progress> progress_;
  std::vector<TargetReport> reports_;
  std::vector<bool> unchanged_;  // still unknown, which is not worth another log line
  std::vector<Judged> judged_;
  Clock::Time commit_at_;
  std::optional<StoreError> error_;
};

}  // namespace ql3
