#include "client/pg_claim_store.hpp"

#include "client/database/claimed_rows.hpp"
#include "client/database/values.hpp"

namespace ql3 {

namespace {

constexpr char renew_statement[] =
    "SELECT ordinal, kind, id, result FROM ql3.ql3_renew_page($1::text, $2::uuid, $3::text[],"
    " $4::text[], $5::bigint[], $6::interval)";

constexpr char settle_page_statement[] =
    "SELECT ordinal, kind, id, result FROM ql3.ql3_settle_page($1::text, $2::uuid, $3::text[],"
    " $4::text[], $5::bigint[], $6::text[], $7::interval[], $8::text[],"
    " $9::text[])";

constexpr char conclude_statement[] =
    "SELECT ordinal, kind, id, result FROM ql3.ql3_conclude_page($1::text, $2::uuid, $3::text[],"
    " $4::text[], $5::bigint[], $6::text[], $7::jsonb[])";

constexpr char give_back_statement[] =
    "SELECT ordinal, kind, id, result FROM ql3.ql3_give_back($1::text, $2::uuid, $3::text[],"
    " $4::text[], $5::bigint[])";

const Held& held_of(const Held& one) { return one; }
const Held& held_of(const Settlement& one) { return one.held; }
const Held& held_of(const Conclusion& one) { return one.held; }

// An array with `value` of each.
template <typename One, typename Value>
Parameter column(std::span<const One> page, Value value) {
  std::vector<Parameter> all;
  for (const One& one : page) all.push_back(value(one));
  return array_parameter(all);
}

// The parameters that every call on a page begins with.
template <typename One>
std::vector<Parameter> parameters_of(const Holder& holder, std::span<const One> page) {
  return {holder.owner, holder.token.parameter(),
          column(page, [](const One& one) { return held_of(one).kind; }),
          column(page, [](const One& one) { return held_of(one).id; }),
          column(page, [](const One& one) { return std::to_string(held_of(one).version); })};
}

Parameter unless_empty(const std::string& text) {
  return text.empty() ? Parameter() : Parameter(text);
}

// The answer to a page call must be one row per position; any order is accepted.
template <typename Meaning, typename One, std::size_t Size>
std::vector<Meaning> page_words(const Result& result, std::span<const One> page,
                                const Word<Meaning> (&known)[Size]) {
  if (result.rows() != static_cast<int>(page.size()))
    malformed("rows are missing from the response");
  std::vector<std::optional<Meaning>> words(page.size());
  for (int row = 0; row < result.rows(); ++row) {
    const std::int64_t ordinal = result.integer(row, 0);
    if (ordinal < 1 || ordinal > static_cast<std::int64_t>(page.size())) {
      malformed("the response has a position that was not requested");
    }
    const auto at = static_cast<std::size_t>(ordinal - 1);
    const Held& held = held_of(page[at]);
    if (words[at] || result.text(row, 1) != held.kind || result.text(row, 2) != held.id) {
      malformed("the response refers to another job");
    }
    words[at] = meaning_of(result.text(row, 3), known);
  }
  std::vector<Meaning> all;
  for (const auto& word : words) all.push_back(*word);
  return all;
}

}  // namespace

std::vector<ClaimedTarget> PgClaimStore::claim(const ClaimRequest& request, const ClaimToken& token,
                                               Clock::Length limit) {
  const std::string statement =
      select_claimed("ql3.ql3_claim($1::text, $2::integer, $3::interval, $4::uuid, $5::text[])");
  return read_claimed(
      connection_.query(statement.c_str(), claim_parameters(request, token), limit));
}

std::vector<Renewed> PgClaimStore::renew_page(const Holder& holder, std::span<const Held> held,
                                              Milliseconds lease, Clock::Length limit) {
  static constexpr Word<Renewed> known[] = {
      {"renewed", Renewed::renewed}, {"stale", Renewed::stale}, {"fenced", Renewed::fenced}};
  std::vector<Parameter> parameters = parameters_of(holder, held);
  parameters.emplace_back(interval_parameter(lease));
  return page_words(connection_.query(renew_statement, parameters, limit), held, known);
}

std::vector<Settled> PgClaimStore::settle_page(const Holder& holder,
                                               std::span<const Settlement> settlements,
                                               Clock::Length limit) {
  static constexpr Word<Settled> known[] = {{"settled", Settled::settled},
                                            {"fenced", Settled::fenced}};
  std::vector<Parameter> parameters = parameters_of(holder, settlements);
  parameters.push_back(
      column(settlements, [](const Settlement& one) { return std::string(to_text(one.how)); }));
  parameters.push_back(column(settlements, [](const Settlement& one) {
    return one.delay ? Parameter(interval_parameter(*one.delay)) : Parameter();
  }));
  parameters.push_back(
      column(settlements, [](const Settlement& one) { return unless_empty(one.note); }));
  parameters.push_back(
      column(settlements, [](const Settlement& one) { return unless_empty(one.next_owner); }));
  return page_words(connection_.query(settle_page_statement, parameters, limit), settlements,
                    known);
}

std::vector<Concluded> PgClaimStore::conclude_page(const Holder& holder,
                                                   std::span<const Conclusion> conclusions,
                                                   Clock::Length limit) {
  return conclude_batch(connection_, holder, conclusions, limit);
}

std::vector<Concluded> conclude_batch(Connection& connection, const Holder& holder,
                                      std::span<const Conclusion> conclusions,
                                      Clock::Length limit) {
  static constexpr Word<Concluded> known[] = {
      {"concluded", Concluded::concluded}, {"stale", Concluded::stale},
      {"fenced", Concluded::fenced},       {"failed", Concluded::failed},
      {"later", Concluded::later},         {"paused", Concluded::paused},
      {"blind", Concluded::blind},         {"no_transition", Concluded::no_transition}};
  std::vector<Parameter> parameters = parameters_of(holder, conclusions);
  parameters.push_back(column(conclusions, [](const Conclusion& one) { return one.verdict; }));
  parameters.push_back(
      column(conclusions, [](const Conclusion& one) { return unless_empty(one.evidence); }));
  return page_words(connection.query(conclude_statement, parameters, limit), conclusions, known);
}

std::vector<GivenBack> PgClaimStore::give_back(const Holder& holder, std::span<const Held> held,
                                               Clock::Length limit) {
  static constexpr Word<GivenBack> known[] = {{"released", GivenBack::released},
                                              {"fenced", GivenBack::fenced}};
  return page_words(connection_.query(give_back_statement, parameters_of(holder, held), limit),
                    held, known);
}

}  // namespace ql3
