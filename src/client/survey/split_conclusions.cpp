#include "client/survey/split_conclusions.hpp"

#include <future>

namespace ql3 {

std::vector<Concluded> conclude_in_halves(ClaimStore& first, const ConcludeBatch& second,
                                          const Holder& holder,
                                          std::span<const Conclusion> conclusions,
                                          Clock::Length limit) {
  const std::size_t half = conclusions.size() / 2;
  // If the first half throws, the future's destructor waits for the second.
  std::future<std::vector<Concluded>> pending =
      std::async([&] { return second(holder, conclusions.subspan(half), limit); });
  std::vector<Concluded> results = first.conclude_page(holder, conclusions.first(half), limit);
  const std::vector<Concluded> rest = pending.get();
  results.insert(results.end(), rest.begin(), rest.end());
  return results;
}

}  // namespace ql3
