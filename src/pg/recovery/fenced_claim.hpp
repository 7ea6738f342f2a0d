// Locking a claim's row under its fence: the one way in for every function that a holder calls.
#pragma once

#include "pg/recovery/controls.hpp"
#include "pg/server/result_set.hpp"

namespace ql3::pg {

// A claim as its holder names it.
struct claim_name {
  std::string_view kind;
  std::string_view id;
  std::string_view owner;
  const unsigned char* token_digest;
  std::int64_t version;

  fence as_fence() const noexcept { return {kind, id, owner, token_digest, version}; }
};

struct fenced_claim {
  bool holds;                         // the whole fence, by the clock read after the lock
  std::optional<locked_control> row;  // locked when it holds; absent when there is none
  instant clock;
};

// Who names a claim that does not hold is answered from what is read, and leaves nothing behind: no lock, no
// transaction id. Waits at most 1 s for the row of one that does (55P03). 25001 when this very transaction made the
// claim. `function` is the one that asks: the transaction is bounded from here on.
fenced_claim lock_claim(const char* function, const claim_name& name);

// The word of the call that ended the claim, when this is its repeat: same fence, same content. Lasts until the next
// claim of the target.
std::optional<std::string_view> repeated(const fenced_claim& found, const unsigned char (&request)[digest_size]);

// Starts the digest of an ending call: its name and the whole fence. Add what the caller asked for, then digest.
request_bytes request_of(std::string_view function, const claim_name& name);

// Arguments (owner, token, kinds, ids, versions) of the page functions, checked; `names` in input order.
struct claim_page_names {
  token with;
  bounded<claim_name> names;
  // Positions in key order: the order in which rows are locked, so that two pages never deadlock.
  bounded<int> by_key;

  // Whether the job at this step of the key order is also that of the step before.
  bool is_named_again(std::size_t step) const {
    return step > 0 && names[by_key[step]].kind == names[by_key[step - 1]].kind &&
           names[by_key[step]].id == names[by_key[step - 1]].id;
  }
};
void read_claim_page(const arguments& given, claim_page_names& to);
claim_name read_claim(const arguments& given, token& with);
// As a page of one.
void read_one_claim(const arguments& given, claim_page_names& to);

// The same for several claims: every row is locked, in key order, before the clock is read once for all of them.
bounded<fenced_claim> lock_claims(const char* function, const claim_page_names& page);

// `before(founds)` sees the claims together, in key order; `each(position, found, step)` is called in key order and
// answers the word of that position; the answers come back in input order. A target that is named again is found as the
// first call left it, and then `step` is -1: what was seen before does not count for it.
template <class Before, class Each>
bounded<std::string_view> with_claims(const char* function, const claim_page_names& page, Before&& before,
                                      Each&& each) {
  bounded<fenced_claim> founds = lock_claims(function, page);
  before(founds);
  bounded<std::string_view> answers(page.names.size());
  for (std::size_t step = 0; step < page.by_key.size(); ++step) {
    check_for_interrupts();
    int const at = page.by_key[step];
    const claim_name& name = page.names[at];
    bool const again = page.is_named_again(step);
    answers[at] = again ? each(at, lock_claim(function, name), -1) : each(at, founds[step], static_cast<int>(step));
  }
  return answers;
}

inline void add_target_results(result_set& result, const claim_page_names& page,
                               const bounded<std::string_view>& answers) {
  for (std::size_t at = 0; at < page.names.size(); ++at)
    result_row()
        .number32(static_cast<std::int32_t>(at) + 1)
        .text(page.names[at].kind)
        .text(page.names[at].id)
        .text(answers[at])
        .into(result);
}

}  // namespace ql3::pg
