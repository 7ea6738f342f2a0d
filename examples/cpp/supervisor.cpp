// A supervisor with libql3: checks the jobs of kind "job" until none can be claimed. Each pass of
// the library claims, probes, settles and observes. It also renews the claims during a probe, and
// takes an exception of the probe for the verdict unknown. Run one on every host that has workers.
//
//   supervisor CONNINFO NAME
//   g++ -std=c++23 supervisor.cpp -o supervisor $(pkg-config --cflags --libs ql3)
#include <cerrno>
#include <climits>
#include <csignal>
#include <exception>
#include <iostream>
#include <memory>
#include <stdexcept>
#include <string>

#include <sys/utsname.h>

#include <nlohmann/json.hpp>
#include <ql3/candidates.hpp>
#include <ql3/pg_claim_store.hpp>
#include <ql3/probe.hpp>
#include <ql3/supervisor.hpp>

std::string this_host() {
  utsname here{};
  uname(&here);
  return here.nodename;
}

// Replace this probe with your own. It is right only for workers in this PID namespace
// (docs/5-extend/probes.md).
class PidProbe final : public ql3::Probe {
 public:
  std::string identity() const override { return "pid"; }

  ql3::ProbeAnswer judge(const ql3::Target& target, const ql3::ProbeCall&) override {
    const auto source = nlohmann::json::parse(target.source.value_or("{}"));
    if (!source.contains("host"))
      throw std::runtime_error("the source has no column host, or the row is too large");
    // With a host, the answer leaves the job's next check to the supervisor of that host.
    const auto& named = source.at("host");
    const std::string host = named.is_null() ? "" : named.get<std::string>();
    if (!host.empty() && host != this_host())
      return {ql3::Verdict::unknown,
              ql3::Why::provider_unavailable,
              "the worker is on another host",
              {},
              host};
    const auto& pid = source.at("pid");
    if (!pid.is_number_unsigned() || pid == 0 || pid > INT_MAX)
      throw std::runtime_error("the job names no PID");
    if (kill(pid.get<pid_t>(), 0) != 0 && errno == ESRCH)
      return {ql3::Verdict::not_running, ql3::Why::none, "no such process", source.dump()};
    return {ql3::Verdict::running, ql3::Why::none, "the process exists", {}, host};
  }
};

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  try {
    ql3::ConnectionOptions connection;
    connection.dsn = argv[1];
    // Three connections: a renewal never waits for a settle, nor a settle for a look.
    ql3::PgClaimStore claims(connection), renewal(connection);
    ql3::PgCandidateSource candidates(connection);
    const auto probes = std::make_shared<ql3::ProbeRegistry>();
    probes->add("job", std::make_shared<PidProbe>());
    ql3::SupervisorOptions options;
    options.owner = this_host() + ":" + argv[2];
    ql3::RecoverySupervisor supervisor(options, {claims, renewal, candidates}, probes);

    ql3::PassReport report;
    do {
      report = supervisor.run_pass({});
      for (const ql3::TargetReport& target : report.targets)
        std::cout << target.id << ": " << to_text(target.end) << std::endl;
    } while (report.discovered > 0);
    if (report.failed == 0) return 0;
    std::cerr << (report.error ? report.error->what() : "cannot read the source") << std::endl;
    return 1;
  } catch (const std::exception& error) {
    std::cerr << error.what() << std::endl;
    return 2;
  }
}
