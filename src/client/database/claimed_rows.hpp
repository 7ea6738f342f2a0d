// The SQL calls that the claim store and the survey store share.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/claims.hpp"
#include "client/connection.hpp"

namespace ql3 {

// $1 to $5: owner, batch size, lease, token and kinds.
std::vector<Parameter> claim_parameters(const ClaimRequest& request, const ClaimToken& token);

// A statement that selects from `call` the columns that read_claimed() expects.
std::string select_claimed(std::string_view call);
std::vector<ClaimedTarget> read_claimed(const Result& result);

// Calls ql3_conclude_page.
std::vector<Concluded> conclude_batch(Connection& connection, const Holder& holder,
                                      std::span<const Conclusion> conclusions, Clock::Length limit);

}  // namespace ql3
