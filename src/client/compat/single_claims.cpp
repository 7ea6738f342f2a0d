// The first release ended one claim per call. These functions keep its callers and its
// implementations of ClaimStore working.
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "client/claims.hpp"
#include "client/pg_claim_store.hpp"
#include "client/store_error.hpp"

namespace ql3 {

Settled ClaimStore::settle(const Holder&, const Held&, disposition, std::optional<Milliseconds>,
                           const std::string&, Clock::Length) {
  throw std::logic_error("this ClaimStore does not implement settle()");
}

Concluded ClaimStore::conclude(const Holder&, const Held&, const std::string&, const std::string&,
                               Clock::Length) {
  throw std::logic_error("this ClaimStore does not implement conclude()");
}

std::vector<Settled> ClaimStore::settle_page(const Holder& holder,
                                             std::span<const Settlement> settlements,
                                             Clock::Length limit) {
  std::vector<Settled> results;
  results.reserve(settlements.size());
  for (const Settlement& one : settlements) {
    results.push_back(settle(holder, one.held, one.how, one.delay, one.note, limit));
  }
  return results;
}

std::vector<Concluded> ClaimStore::conclude_page(const Holder& holder,
                                                 std::span<const Conclusion> conclusions,
                                                 Clock::Length limit) {
  std::vector<Concluded> results;
  for (const Conclusion& one : conclusions) {
    try {
      results.push_back(conclude(holder, one.held, one.verdict, one.evidence, limit));
    } catch (const StoreError& error) {
      // An old store reports these two states as errors, and identifies them only in the message.
      if (error.code() != StoreCode::not_possible) throw;
      const std::string& message = error.server().message;
      if (message.ends_with("has no transition")) {
        results.push_back(Concluded::no_transition);
      } else if (message.ends_with("is paused")) {
        results.push_back(Concluded::paused);
      } else {
        throw;
      }
    }
  }
  return results;
}

Settled PgClaimStore::settle(const Holder& holder, const Held& held, disposition how,
                             std::optional<Milliseconds> delay, const std::string& note,
                             Clock::Length limit) {
  const Settlement one[] = {{held, how, delay, note}};
  return settle_page(holder, one, limit).front();
}

// Not a batch of one: callers expect an exception where a batch has additional results.
Concluded PgClaimStore::conclude(const Holder& holder, const Held& held, const std::string& verdict,
                                 const std::string& evidence, Clock::Length limit) {
  const Parameter parameters[] = {held.kind,
                                  held.id,
                                  holder.owner,
                                  holder.token.parameter(),
                                  std::to_string(held.version),
                                  verdict,
                                  evidence.empty() ? Parameter() : Parameter(evidence)};
  const Result result = connection_.query(
      "SELECT ql3.ql3_conclude($1::text, $2::text, $3::text, $4::uuid, $5::bigint, $6::text, "
      "$7::jsonb)",
      parameters, limit);
  const std::string_view status = result.text(0, 0);
  if (status == "concluded") return Concluded::concluded;
  if (status == "stale") return Concluded::stale;
  if (status == "fenced") return Concluded::fenced;
  throw StoreError(StoreCode::malformed, "ql3_conclude returned an unknown result");
}

}  // namespace ql3
