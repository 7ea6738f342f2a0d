// Every pair of evidence, and the table in the manual.
#include <filesystem>
#include <fstream>
#include <sstream>
#include <vector>

#include <fmt/format.h>
#include <gtest/gtest.h>

#include "client/evidence/precedence.hpp"

namespace ql3 {
namespace {

constexpr Verdict alive = Verdict::running, dead = Verdict::not_running, unsure = Verdict::unknown;

const Evidence absent{Sign::none, no_answer("nothing")};

Evidence evidence_with(Sign sign) {
  for (const EvidenceRank& rank : evidence_ranks) {
    if (rank.sign == sign) return {sign, {rank.verdict, Why::none, {}, {}}};
  }
  EXPECT_EQ(sign, Sign::none) << "this sign has no rank";
  return absent;
}

// The expectations are written out, so that they do not follow a change to the order.
template <std::size_t rows, std::size_t columns>
void expect_pairs(const Sign (&row_signs)[rows], const Sign (&column_signs)[columns],
                  const Verdict (&expected)[rows][columns]) {
  for (std::size_t row = 0; row < rows; ++row) {
    for (std::size_t column = 0; column < columns; ++column) {
      SCOPED_TRACE(fmt::format("row {}, column {}", row, column));
      const Evidence one = evidence_with(row_signs[row]),
                     other = evidence_with(column_signs[column]);
      for (std::vector<Evidence> pair : {std::vector{one, other}, std::vector{other, one}}) {
        EXPECT_EQ(prevailing_answer(pair).verdict, expected[row][column]);
      }
    }
  }
}

constexpr Sign wrapper_signs[] = {Sign::wrapper_exit, Sign::lease_expired, Sign::lease_held,
                                  Sign::none};
constexpr Sign pod_signs[] = {Sign::container_exit, Sign::pod_running, Sign::pod_gone,
                              Sign::maybe_frozen, Sign::none};
constexpr Sign process_signs[] = {Sign::process_running, Sign::process_exit, Sign::process_missing,
                                  Sign::process_unseen,  Sign::maybe_frozen, Sign::none};

TEST(Precedence, WrapperAgainstProcess) {
  expect_pairs(wrapper_signs, process_signs,
               {{dead, dead, dead, dead, dead, dead},
                {alive, dead, dead, dead, dead, dead},
                {alive, dead, dead, unsure, unsure, alive},
                {alive, dead, dead, unsure, unsure, unsure}});
}

TEST(Precedence, WrapperAgainstPod) {
  expect_pairs(wrapper_signs, pod_signs,
               {{dead, dead, dead, dead, dead},
                {dead, dead, dead, dead, dead},
                {dead, alive, alive, unsure, alive},
                {dead, alive, dead, unsure, unsure}});
}

TEST(Precedence, MissingChildIsNotHiddenByItsPod) {
  expect_pairs({Sign::child_missing}, pod_signs, {{dead, unsure, unsure, unsure, unsure}});
}

TEST(Precedence, PodAgainstProcess) {
  expect_pairs(pod_signs, process_signs,
               {{dead, dead, dead, dead, dead, dead},
                {alive, dead, alive, unsure, unsure, alive},
                {alive, dead, dead, unsure, unsure, dead},
                {alive, dead, unsure, unsure, unsure, unsure},
                {alive, dead, dead, unsure, unsure, unsure}});
}

TEST(Precedence, ReasonComesFromASourceThatCanReachTheWorker) {
  Evidence remote = absent;
  remote.answer.host = "web2";
  remote.answer.reason = "elsewhere";
  std::vector both = {remote, absent};
  EXPECT_EQ(prevailing_answer(both).reason, "nothing");
  EXPECT_EQ(prevailing_answer({&remote, 1}).host, "web2");
}

TEST(Precedence, ManualPrintsTheTable) {
  std::string table = "| Rank | Source | Evidence | Verdict |\n| --- | --- | --- | --- |\n";
  int number = 0;
  for (const EvidenceRank& rank : evidence_ranks) {
    table += fmt::format("| {} | {} | {} | `{}` |\n", ++number, rank.source, rank.description,
                         to_text(rank.verdict));
  }
  std::ostringstream page;
  page << std::ifstream(std::filesystem::path(__FILE__).parent_path() /
                        "../../src/client/evidence/README.md")
              .rdbuf();
  EXPECT_NE(page.str().find(table + "\n"), std::string::npos)
      << "src/client/evidence/README.md must contain:\n"
      << table;
}

}  // namespace
}  // namespace ql3
