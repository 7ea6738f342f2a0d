// How a claim ends (promises 3 and 5): what is written depends on what the source says of the target now.
#pragma once

#include "pg/recovery/fenced_claim.hpp"
#include "pg/recovery/history.hpp"

namespace ql3::pg {

// What the source says of a claimed target, asked after the row lock.
enum class listing {
  same,     // still listed with the facts that the claim handed out
  gone,     // not listed
  unknown,  // no source, or a blind one: nothing may be concluded from it
  // Listed as a new incident, by the first column that differs.
  new_run_id,
  new_status,
  new_lost_at,
};

struct situation {
  const locked_control* row;
  const source* from;  // nullptr when the kind is not attached
  listing listed;
  instant clock;
};

// Reads the listing of one claimed target; warns when the source is blind.
listing listing_of(const locked_control& row, const source* from);
// As that, for claims of one kind together.
void listings_of(const bounded<const locked_control*>& claims, const source* from, bounded<listing>& listed);

struct settle_request {
  disposition as;
  std::optional<std::int64_t> delay;
  std::optional<std::string_view> note;
  std::optional<std::string_view> next_owner;  // who is to look next, after a retry
  bool is_verdict = false;                     // the result then tells a stale or parked job from a settled one
};

// Writes the end of the claim; its judgement is added to `history`, which the caller writes. `request` is the digest
// that recognises the repeat. Returns the result for the caller.
std::string_view settle_claim(const situation& now, const settle_request& how,
                              const unsigned char (&request)[digest_size], judgement_page& history);

// How a conclusion went.
enum class concluded_as {
  applied,    // the transition said yes
  stale,      // the incident is over, or the transition said no
  premature,  // it is too early to apply the verdict: checked again later, and not counted
  failed,     // the transition raised: tried again later, and counted
  misused,    // it raised because of how the caller called ql3: tried again later, and not counted
  // The transition did not run. With these, ql3_conclude_page keeps the claim, and ql3_settle ends it as a retry.
  postponed,  // a row was locked, or the call's time was used up
  paused,
  unreadable,
  no_transition,
};
constexpr std::string_view to_text(concluded_as how) noexcept {
  switch (how) {
    case concluded_as::applied: return "concluded";
    case concluded_as::stale:
    case concluded_as::premature: return "stale";
    case concluded_as::failed:
    case concluded_as::misused: return "failed";
    case concluded_as::postponed: return "later";
    case concluded_as::paused: return "paused";
    case concluded_as::unreadable: return "blind";
    case concluded_as::no_transition: return "no_transition";
  }
  return {};
}
struct conclusion {
  std::string_view verdict;
  std::optional<Datum> evidence;
  concluded_as how;
  std::optional<std::string_view> note;
  std::optional<std::int64_t> delay = {};           // of a retry
  bool reports_parking = false;                     // the result is "parked" if a failure reached max_failures
  std::optional<std::string_view> next_owner = {};  // of a retry
};
// Turns `how` into a retry at `check_at`.
void postpone_verdict(conclusion& how, instant check_at, instant clock);
// Turns it into a retry of a job whose transition asks to wait.
void postpone_transition(conclusion& how);
// Returns the result for the caller.
std::string_view conclude_claim(const situation& now, const conclusion& how,
                                const unsigned char (&request)[digest_size], judgement_page& history);

// The incident of a held claim is over, as a renewal or a repeated claim found.
void end_stale(const situation& now, const unsigned char (&request)[digest_size], judgement_page& history);

inline bool is_over(listing listed) noexcept { return listed != listing::same && listed != listing::unknown; }

// What the source says of the targets of a page that are still held, in key order.
class page_listings {
 public:
  void read(const bounded<fenced_claim>& founds, page_sources& sources);
  listing at(int step) const { return listings_[static_cast<std::size_t>(step)]; }

 private:
  bounded<listing> listings_;
};

// Calls `each(claims, steps)` for those of a page that hold, one kind after the other; a target that is named again is
// left out.
template <class Each>
void each_kind(const bounded<fenced_claim>& founds, Each&& each) {
  for (std::size_t first = 0, end; first < founds.size(); first = end) {
    bounded<const locked_control*> claims;
    bounded<std::size_t> steps;
    for (end = first; end == first || (end < founds.size() && founds[first].row && founds[end].row &&
                                       founds[end].row->kind == founds[first].row->kind);
         ++end) {
      if (!founds[end].holds || (end > first && founds[end].row->id == founds[end - 1].row->id)) continue;
      claims.push_back(&*founds[end].row);
      steps.push_back(end);
    }
    if (!claims.empty()) each(claims, steps);
  }
}

// What a holder asks for each claim of a page, in one session: `one(position, found, now, history)` answers its word.
// In `now` the row is absent where the claim doesn't hold. `first(in, founds)` runs before the source is read. It may
// end some of the claims, and then marks them in `founds`.
template <class First, class One>
bounded<std::string_view> for_claims(const char* function, const claim_page_names& page, First&& first, One&& one) {
  return in_session([&](session& in) {
    page_sources sources;
    page_listings listings;
    judgement_page history(static_cast<int>(page.names.size()));
    auto const answers = with_claims(
        function, page,
        [&](bounded<fenced_claim>& founds) {
          first(in, founds);
          listings.read(founds, sources);
        },
        [&](int at, const fenced_claim& found, int step) {
          situation now{nullptr, nullptr, listing::unknown, found.clock};
          if (found.holds) {
            now.row = &*found.row;
            now.from = sources.of(page.names[at].kind);
            now.listed = step < 0 ? listing_of(*found.row, now.from) : listings.at(step);
          }
          return one(at, found, now, history);
        });
    history.write();
    return answers;
  });
}
template <class One>
bounded<std::string_view> for_claims(const char* function, const claim_page_names& page, One&& one) {
  return for_claims(
      function, page, [](session&, const bounded<fenced_claim>&) {}, one);
}

}  // namespace ql3::pg
