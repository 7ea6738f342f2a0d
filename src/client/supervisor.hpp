// One supervisor of one control database.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>
#include <vector>

#include "client/candidates.hpp"
#include "client/claims.hpp"
#include "client/clock.hpp"
#include "client/duration.hpp"
#include "client/events.hpp"
#include "client/export.hpp"
#include "client/probe.hpp"
#include "client/store_error.hpp"

namespace ql3 {

class ProbeThreads;
class RunningProbes;
class Quota;

struct SupervisorOptions {
  std::string owner;
  // Targets claimed at once, 1 to 128. Left out, it is 16, and grows up to 128 from page to page
  // while a page is judged in less than half a second: other replicas get none of it meanwhile.
  std::optional<int> page_size = {};
  Milliseconds lease = std::chrono::seconds(30);
  // Each needs a probe; empty: every kind that has one. A kind without a probe is never claimed.
  std::vector<std::string> kinds = {};
  // How long a probe in flight may continue after a drain was asked for.
  Milliseconds grace = std::chrono::seconds(15);
  // Longest time until a target that was judged running is asked about again.
  Milliseconds recheck = std::chrono::seconds(10);
  // Judges one page and gives it back: nothing is concluded or settled.
  bool dry_run = false;
  // How many may be put back, by this supervisor, over all its passes: a bound on what a probe can
  // do that takes a whole fleet for dead.
  std::optional<Rate> at_most = {};
  // Called from the pass's own thread whenever one of its steps has ended, well or badly: the
  // claim, a target, the observation. Must not throw.
  std::function<void()> on_step = {};
};

// What of a pass may be ended early. After `drain` nothing is started, what was not started is
// given back at once, and the probe in flight has the grace. After `cancel` it is stopped too.
struct Shutdown {
  std::stop_token drain;
  std::stop_token cancel;
};

// How the claim of one target ended.
enum class TargetEnd : unsigned char {
  // Settled without a transition: each disposition has its value and its word here.
  resolved = static_cast<unsigned char>(disposition::resolved),
  retry = static_cast<unsigned char>(disposition::retry),
  manual = static_cast<unsigned char>(disposition::manual),
  concluded = 128,  // the transition moved the source's row
  stale,            // the transition found other facts: judged anew later
  fenced,           // the claim was not ours any more; nothing was changed
  given_back,       // not judged, claimable by others at once
  left,             // not judged; its claim runs out by itself
  failed            // the store refused, or was out of reach; its claim runs out by itself
};

QL3_API std::string_view to_text(TargetEnd end) noexcept;

struct TargetReport {
  std::string kind;
  std::string id;
  // The probe's word; empty when it was not probed.
  std::string verdict;
  TargetEnd end = TargetEnd::left;
  // Its source lists it still, or nobody could tell.
  bool listed = false;
  std::string note;
  // Of a fenced one: our own clock said that the claim is over, and nothing was sent.
  bool late = false;
};

struct PassReport {
  // Nothing remaining and nothing failed, and an independent observation of the kinds judged here,
  // on a primary that takes writes, found nothing.
  bool safe = false;
  // Retry, manual, stale, fenced, still listed, or not probed; at least 1 when the observation
  // found any target.
  int remaining = 0;
  // Errors of the store and blind sources.
  int failed = 0;
  // Targets this pass claimed.
  int discovered = 0;
  // There is more than one observation shows, or the page was full and something is listed.
  bool has_more = false;
  int fenced = 0;
  // A drain or cancel was asked for: the rest of the pass was not done.
  bool stopped = false;
  std::vector<TargetReport> targets;
  // The first error of the store that cost this pass something.
  std::optional<StoreError> error;
};

// The stores of one supervisor, over connections of their own: a call of one never waits for a
// call of another.
struct Stores {
  ClaimStore& claims;
  ClaimStore& renewal;
  CandidateSource& candidates;
};

// Owns nothing between its calls: no thread, no timer, no claim, no memory of the backlog; only the
// count of what was put back, where that is bounded. Thread rule: one pass at a time.
class QL3_API RecoverySupervisor {
 public:
  // std::invalid_argument when a name or length is outside of its limits, a kind has no probe, or
  // a probe's timeout is not below the lease minus 250 ms.
  RecoverySupervisor(SupervisorOptions options, Stores stores,
                     std::shared_ptr<const ProbeRegistry> probes, Tell listener = {},
                     Clock& clock = boot_clock());

  // Claims one page, probes it, settles or concludes each target, and observes. Errors of the store
  // end in the report; what is thrown is std::bad_alloc and its like.
  PassReport run_pass(const Shutdown& shutdown);

  // Passes one after another, for as long as the pages are full, nothing fails, and `goes_on`,
  // which is given each report, returns true. A probe that takes pages stays until the end.
  void run_passes(const Shutdown& shutdown, const std::function<bool(const PassReport&)>& goes_on);
  // The same for a caller that knows how many jobs await a claim. Unless the page size is set, each
  // page is as large as that `backlog`, within the limit.
  void run_passes(const Shutdown& shutdown, const std::function<bool(const PassReport&)>& goes_on,
                  const std::function<std::size_t()>& backlog);

  // The kinds it claims.
  const std::vector<std::string>& kinds() const noexcept { return options_.kinds; }

  // Claims these kinds from the next pass on. Throws as the constructor does, also if there is
  // none.
  void set_kinds(std::vector<std::string> kinds);

  // Probes that were given up and still run.
  std::size_t abandoned_probes() const;

 private:
  PassReport pass(const Shutdown& shutdown, ProbeThreads& probes, int page_size);
  void stepped() const;
  void observe(PassReport& report, std::stop_token stop);

  SupervisorOptions options_;
  Stores stores_;
  std::shared_ptr<const ProbeRegistry> probes_;
  Tell listener_;
  Clock& clock_;
  std::shared_ptr<RunningProbes> running_;
  std::shared_ptr<Quota> quota_;
};

}  // namespace ql3
