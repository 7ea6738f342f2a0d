// The probes named on the command line.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "cli/supervise/options.hpp"
#include "client/probe.hpp"
#include "client/worker/worker_probe.hpp"

namespace CLI {
class App;
}

namespace ql3::cli {

// Every form that --probe takes, for --help and refusals: "KIND=exec:PROGRAM, …".
std::string probe_forms();

struct ProbeChoice {
  ProbeRegistry custom;
  std::map<std::string, std::shared_ptr<WorkerProbe>> built_in;  // by kind
  // For every preset: the built-in probes that --probe gives without a kind, or else, without
  // --probe, those that apply where the supervisor runs.
  std::shared_ptr<WorkerProbe> automatic;
  Milliseconds timeout{};
};

// Adds --probe, --probe-ca and the --kubernetes-* options.
void add_probe_options(CLI::App& app, SuperviseOptions& options);

// std::invalid_argument for what has no such form. It never repeats the address: that may hold a
// password.
ProbeChoice choose_probes(const SuperviseOptions& options);

}  // namespace ql3::cli
