#include "client/database/claimed_rows.hpp"

#include "client/database/values.hpp"

namespace ql3 {

namespace {

// Operators between two types are named with their schema: anybody's in public would fit better.
// Times as ISO 8601 in UTC whatever the session's settings are; the offset of UTC is added by
// utc_text. An infinite time stays the word.
constexpr char claimed_columns[] =
    "SELECT kind, id, run_id, status,"
    " pg_catalog.to_jsonb(created_at AT TIME ZONE 'UTC') OPERATOR(pg_catalog.#>>) '{}',"
    " pg_catalog.to_jsonb(lost_at AT TIME ZONE 'UTC') OPERATOR(pg_catalog.#>>) '{}',"
    " owner, token::text, version,"
    " pg_catalog.floor(EXTRACT(epoch FROM lease_left) OPERATOR(pg_catalog.*) 1000)::bigint,"
    " failure_count, source::text,"
    // As numbers, and cut: a source may say -infinity.
    " pg_catalog.floor(1000 OPERATOR(pg_catalog.*) GREATEST(0, LEAST(1e9,"
    "  EXTRACT(epoch FROM pg_catalog.clock_timestamp())::float8"
    "  - EXTRACT(epoch FROM lost_at)::float8)))::bigint"
    " FROM ";

}  // namespace

std::vector<Parameter> claim_parameters(const ClaimRequest& request, const ClaimToken& token) {
  return {request.owner, std::to_string(request.page_size), interval_parameter(request.lease),
          token.parameter(),
          request.kinds.empty() ? Parameter() : Parameter(array_parameter(request.kinds))};
}

std::string select_claimed(std::string_view call) { return claimed_columns + std::string(call); }

std::vector<ClaimedTarget> read_claimed(const Result& result) {
  std::vector<ClaimedTarget> page;
  page.reserve(result.rows());
  for (int row = 0; row < result.rows(); ++row) {
    page.push_back({{std::string(result.text(row, 0)), std::string(result.text(row, 1)),
                     result.optional_text(row, 2), result.optional_text(row, 3),
                     utc_text(result.optional_text(row, 4)), utc_text(result.optional_text(row, 5)),
                     result.optional_text(row, 11)},
                    std::string(result.text(row, 6)),
                    ClaimToken(std::string(result.text(row, 7))),
                    result.integer(row, 8),
                    Milliseconds(result.integer(row, 9)),
                    static_cast<int>(result.integer(row, 10)),
                    Milliseconds(result.integer(row, 12))});
  }
  return page;
}

}  // namespace ql3
