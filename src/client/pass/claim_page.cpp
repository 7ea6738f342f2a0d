#include "client/pass/claim_page.hpp"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "client/base/retry.hpp"
#include "client/store_error.hpp"

namespace ql3 {

Page claim_page(ClaimStore& store, const ClaimRequest& request, Clock& clock,
                std::stop_token stop) {
  const ClaimToken token = ClaimToken::random();
  const Clock::Time first_sent = clock.now();
  const Clock::Length patience = std::min<Clock::Length>(request.lease, std::chrono::seconds(10));
  Backoff backoff;
  for (;;) {
    const Clock::Time sent = clock.now();
    try {
      std::vector<ClaimedTarget> targets = store.claim(request, token, patience);
      check_page(targets, request, token);
      Clock::Length lease = request.lease;
      for (const ClaimedTarget& one : targets) {
        lease = std::min<Clock::Length>(lease, one.lease_left);
      }
      return {token, std::move(targets), sent + lease};
    } catch (const StoreError& error) {
      const Clock::Time again = clock.now() + backoff.next();
      if (!error.retryable() || again >= first_sent + request.lease) throw;
      if (!sleep_until(clock, again, stop)) throw;
    }
  }
}

void check_page(std::span<const ClaimedTarget> page, const ClaimRequest& request,
                const ClaimToken& token) {
  const auto refuse = [](std::string_view phrase) {
    throw StoreError(StoreCode::malformed, phrase);
  };
  if (page.size() > static_cast<std::size_t>(request.page_size)) {
    refuse("the batch has more jobs than requested");
  }
  std::set<std::pair<std::string_view, std::string_view>> seen;
  for (const ClaimedTarget& one : page) {
    if (one.target.kind.empty() || one.target.id.empty()) refuse("a job has no kind or no id");
    if (!seen.emplace(one.target.kind, one.target.id).second) {
      refuse("the batch contains a job twice");
    }
    if (!request.kinds.empty() && std::find(request.kinds.begin(), request.kinds.end(),
                                            one.target.kind) == request.kinds.end()) {
      refuse("the batch has a kind that was not requested");
    }
    if (one.owner != request.owner) refuse("a job in the batch has another owner");
    if (one.token != token) refuse("a job in the batch has another token");
    if (one.version < 1) refuse("a job in the batch has a version below 1");
    if (one.lease_left <= Milliseconds::zero()) refuse("a claim in the batch has expired");
    if (one.lease_left > request.lease) refuse("a claim in the batch outlives the lease");
    if (one.failure_count < 0) refuse("a job in the batch has a negative failure count");
  }
}

}  // namespace ql3
