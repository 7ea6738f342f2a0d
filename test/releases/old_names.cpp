// Uses the C++ names of the first release that its examples do not, beside those of the second.
// old_names CONNINFO: runs one pass through a ClaimStore that ends one claim per call.
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <ql3/kubernetes_probe.hpp>
#include <ql3/pg_claim_store.hpp>
#include <ql3/supervisor.hpp>

using namespace ql3;

namespace {

constexpr bool page_size_is_int_and_optional() {
  decltype(SupervisorOptions::page_size) size = {};
  const int initial = size;
  const std::optional<int> unset = size;
  size = 2;
  size *= 2;
  const bool is_set = size && *size == 4 && size == 4 && size * 2 == 8;
  size = unset;
  const bool is_unset = !size && size == std::nullopt;
  size = std::nullopt;
  return initial == 16 && is_set && is_unset && size.value_or(1) == 1;
}

static_assert(page_size_is_int_and_optional());
static_assert(state_after(disposition::manual) == state::manual);

// Structured bindings compile only while a struct keeps its released number of members.
bool structs_decompose() {
  TargetReport report{"job", "7", "running", TargetEnd::retry, true, "note", false};
  auto& [kind, id, word, end, listed, note, late] = report;
  end = TargetEnd::manual;
  const auto [kind2, id2, word2, end2, listed2, note2, late2] = report;
  auto [kind3, id3, word3, end3, listed3, note3, late3] = TargetReport{};
  const auto [verdict, why, reason, evidence, host] = ProbeAnswer{};
  const auto [name_space, container, server, ca_file, token_file] = KubernetesOptions{};
  return kind == "job" && id == "7" && word == "running" && listed && note == "note" && !late &&
         end2 == TargetEnd::manual && end3 == TargetEnd::left && host.empty() && server.empty();
}

class SingleClaimStore final : public ClaimStore {
 public:
  explicit SingleClaimStore(const ConnectionOptions& options) : store_(options) {}

  std::vector<ClaimedTarget> claim(const ClaimRequest& request, const ClaimToken& token,
                                   Clock::Length limit) override {
    return store_.claim(request, token, limit);
  }
  std::vector<Renewed> renew_page(const Holder& holder, std::span<const Held> held,
                                  Milliseconds lease, Clock::Length limit) override {
    return store_.renew_page(holder, held, lease, limit);
  }
  Settled settle(const Holder& holder, const Held& held, disposition how,
                 std::optional<Milliseconds> delay, const std::string& note,
                 Clock::Length limit) override {
    return store_.settle(holder, held, how, delay, note, limit);
  }
  Concluded conclude(const Holder& holder, const Held& held, const std::string& verdict,
                     const std::string& evidence, Clock::Length limit) override {
    return store_.conclude(holder, held, verdict, evidence, limit);
  }
  std::vector<GivenBack> give_back(const Holder& holder, std::span<const Held> held,
                                   Clock::Length limit) override {
    return store_.give_back(holder, held, limit);
  }

 private:
  PgClaimStore store_;
};

class ProbeByName final : public Probe {
 public:
  std::string identity() const override { return "name"; }
  ProbeAnswer judge(const Target& target, const ProbeCall&) override {
    return {target.id == "dead" ? Verdict::not_running : Verdict::running, Why::none, "", ""};
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (argc != 2) return 2;
  if (!structs_decompose()) return 1;
  ConnectionOptions connection;
  connection.dsn = argv[1];
  SingleClaimStore claims(connection);
  SingleClaimStore renewal(connection);
  PgCandidateSource candidates(connection);
  const auto probes = std::make_shared<ProbeRegistry>();
  probes->add("job", std::make_shared<ProbeByName>());
  RecoverySupervisor supervisor({.owner = "old", .page_size = 8}, {claims, renewal, candidates},
                                probes);
  for (const TargetReport& target : supervisor.run_pass({}).targets) {
    const Outcome result = target.outcome;
    std::cout << target.id << ' ' << to_text(result) << '\n';
  }
}
