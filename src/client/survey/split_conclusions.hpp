// Concludes a large batch on two connections at once. After a mass failure, recovery time is spent
// almost entirely in transitions, and one server process runs them one after another.
#pragma once

#include <functional>
#include <span>
#include <vector>

#include "client/claims.hpp"

namespace ql3 {

using ConcludeBatch = std::function<std::vector<Concluded>(
    const Holder&, std::span<const Conclusion>, Clock::Length)>;

// Behaves like `first.conclude_page()`, except that each half commits separately. If one half
// fails, the caller repeats the whole batch: a repeated conclusion returns its earlier result.
std::vector<Concluded> conclude_in_halves(ClaimStore& first, const ConcludeBatch& second,
                                          const Holder& holder,
                                          std::span<const Conclusion> conclusions,
                                          Clock::Length limit);

}  // namespace ql3
