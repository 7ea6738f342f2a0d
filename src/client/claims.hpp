// What is claimed, by whom, and the store of claims.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "client/claim_token.hpp"
#include "client/clock.hpp"
#include "client/duration.hpp"
#include "client/export.hpp"
#include "core/state.hpp"

namespace ql3 {

// A target as its source lists it. Times are ISO 8601 in UTC.
struct Target {
  std::string kind;
  std::string id;
  std::optional<std::string> run_id;
  std::optional<std::string> status;
  std::optional<std::string> created_at;
  std::optional<std::string> lost_at;
  // A JSON object with the further columns of the source's row, when it has any.
  std::optional<std::string> source;
};

// A target of a claimed page.
struct ClaimedTarget {
  Target target;
  std::string owner;
  ClaimToken token;
  std::int64_t version;
  // What was left of the lease when the server wrote the row.
  Milliseconds lease_left;
  int failure_count;
  // How long ago it was lost, by the server's clock.
  Milliseconds lost_for{};
};

// Who holds a page.
struct Holder {
  std::string owner;
  ClaimToken token;
};

// One target of it, under the version it was claimed with.
struct Held {
  std::string kind;
  std::string id;
  std::int64_t version;
};

struct ClaimRequest {
  std::string owner;
  int page_size;
  Milliseconds lease;
  // Empty: all attached kinds.
  std::vector<std::string> kinds;
};

// How one claim is to end without a transition.
struct Settlement {
  Held held;
  disposition how;
  // Goes with retry only; without it the server backs off by the failure count.
  std::optional<Milliseconds> delay;
  // UTF-8 of at most 2 KiB; empty is none.
  std::string note;
  // Goes with retry only: who is to look next, an owner or what stands before its first colon;
  // empty is anybody.
  std::string next_owner = {};
};

// What the transition of the target's source is given.
struct Conclusion {
  Held held;
  std::string verdict;
  // A JSON text of at most 64 KiB, or empty for none.
  std::string evidence;
};

enum class Renewed {
  renewed,
  stale,  // its incident is over: another attempt runs
  fenced
};
enum class Settled { settled, fenced };
enum class Concluded {
  concluded,
  stale,  // the source lists other facts than were judged
  fenced,
  failed,  // the transition raised: the target is put off, and history says with what
  // Nothing was changed, and the target is still held:
  later,         // a lock was in the way, or the time of one call was over
  paused,        // the kind is
  blind,         // its source cannot be read
  no_transition  // its source has none
};
enum class GivenBack { released, fenced };

// The claims of one control database. Every call is one statement and waits at most `limit` for its
// answer; every call may be repeated with the same arguments after a lost reply. All of them throw
// StoreError. Thread rule: one thread at a time.
class QL3_API ClaimStore {
 public:
  virtual ~ClaimStore() = default;

  // At most page_size targets, for `lease` from now. The rows are as the server sent them: whoever
  // calls checks them (check_page). A repeat with the same token takes nothing new.
  virtual std::vector<ClaimedTarget> claim(const ClaimRequest& request, const ClaimToken& token,
                                           Clock::Length limit) = 0;

  // One result for each of `held`, in order.
  virtual std::vector<Renewed> renew_page(const Holder& holder, std::span<const Held> held,
                                          Milliseconds lease, Clock::Length limit) = 0;

  // One result for each, in order; committed together.
  virtual std::vector<Settled> settle_page(const Holder& holder,
                                           std::span<const Settlement> settlements,
                                           Clock::Length limit) = 0;
  virtual std::vector<Concluded> conclude_page(const Holder& holder,
                                               std::span<const Conclusion> conclusions,
                                               Clock::Length limit) = 0;

  // For what was not judged. One result for each of `held`, in order.
  virtual std::vector<GivenBack> give_back(const Holder& holder, std::span<const Held> held,
                                           Clock::Length limit) = 0;
};

}  // namespace ql3
