// Jobs that a claim has chosen and locked, and then leaves out of its batch.
#include <algorithm>

#include "pg/recovery/claim_page.hpp"
#include "pg/recovery/named_jobs.hpp"

namespace ql3::pg {

template <class Condition>
void claim_page::put_back_if(Condition condition) {
  bounded<taken_target> kept;
  for (const taken_target& each : taken_) {
    if (!condition(each)) kept.push_back(each);
    else if (each.fresh) delete_control(inserted_row(reader_of(each).from().kind, each.now.id));
  }
  taken_ = kept;
}

// A source that became unreadable during the claim hands out nothing.
void claim_page::drop_blind(int reader) {
  put_back_if([&](const taken_target& each) { return each.reader == reader; });
}

// An untried suspect goes first, because most are innocent. A tried one takes turns with the other jobs. Otherwise a
// single supervisor that restarts more slowly than its lease would get nothing but the job that crashes it.
void claim_page::isolate_suspects() {
  auto const is_suspect = [](const taken_target& each) { return each.suspected != suspicion::none; };
  if (taken_.size() < 2 || std::none_of(taken_.begin(), taken_.end(), is_suspect)) return;
  auto const turn = [](const taken_target& each) {
    return std::pair(each.suspected != suspicion::untried, each.waits_since);
  };
  const taken_target& next = *std::min_element(
      taken_.begin(), taken_.end(), [&](const taken_target& a, const taken_target& b) { return turn(a) < turn(b); });
  if (!is_suspect(next)) return put_back_if(is_suspect);
  if (std::any_of(taken_.begin(), taken_.end(), [](const taken_target& each) { return each.fresh; }))
    reopen_discovered();
  put_back_if([&](const taken_target& each) { return &each != &next; });
}

// With updated_at as lost_at, a job whose row keeps being saved is last in every batch. Behind a slow probe, a renewal
// discards it each time, so nothing tells whether it is dead. Some claims therefore begin with such a job. The jobs
// that are put back keep their place, and those that the caller has named never wait.
void claim_page::lead_with_unchecked() {
  constexpr std::uint64_t one_claim_in = 4;
  if (request_.named != nullptr && !request_.named->ids.empty()) return;
  bounded<const taken_target*> unchecked;
  for (const taken_target& each : taken_)
    if (each.lacks_verdict) unchecked.push_back(&each);
  if (unchecked.empty() || random_bits() % one_claim_in != 0) return;
  const taken_target& leader = *unchecked[static_cast<std::size_t>(random_bits() % unchecked.size())];
  reopen_discovered();
  put_back_if([&](const taken_target& each) { return precedes(each, leader); });
}

}  // namespace ql3::pg
