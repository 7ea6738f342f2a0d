#include "cli/supervise/probes.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>
#include <vector>

#include <fmt/format.h>

#include "cli/base/command.hpp"
#include "cli/base/log.hpp"
#include "client/exec_probe.hpp"
#include "client/http_probe.hpp"
#include "client/input/typed_text.hpp"
#include "client/evidence/kubernetes/probe.hpp"
#include "client/evidence/process/probe.hpp"
#include "client/evidence/combined_probe.hpp"
#include "client/evidence/embedded_probe.hpp"

namespace ql3::cli {

namespace {

Milliseconds timeout_for(const SuperviseOptions& options) {
  if (options.probe_timeout) return *options.probe_timeout;
  return std::min(ProbeRegistry::timeout_default, options.lease - std::chrono::milliseconds(251));
}

class ProbeChooser {
 public:
  explicit ProbeChooser(const SuperviseOptions& options) : options_(options) {
    choice_.timeout = timeout_for(options);
  }

  ProbeChoice choose() && {
    for (const std::string& text : options_.probes) add_for_kinds(text);
    if (auto every_preset = built_in_.extract("")) {
      if (!built_in_.empty() || !choice_.custom.kinds().empty()) reject_missing_kind();
      choice_.automatic = assemble(every_preset.mapped());
    }
    // The registry checks the names and the number of kinds, and that none has two probes.
    ProbeRegistry all = choice_.custom;
    for (const auto& [kind, parts] : built_in_) {
      choice_.built_in[kind] = assemble(parts);
      all.add(kind, std::make_shared<EmbeddedProbe>(choice_.built_in[kind]), choice_.timeout);
    }
    if (options_.probes.empty()) {
      // Only the operator can assert that the workers share the supervisor's container.
      BuiltIn parts{make_process_probe(false), {}};
      if (kube::runs_in_pod() || !options_.kubernetes_server.empty()) parts.scopes.emplace_back();
      choice_.automatic = assemble(parts);
    }
    reject_unused_options();
    return std::move(choice_);
  }

 private:
  struct BuiltIn {
    std::shared_ptr<EvidenceSource> process;
    std::vector<kube::Scope> scopes;
  };

  [[noreturn]] static void reject_missing_kind() {
    throw std::invalid_argument(
        fmt::format("--probe must be one of {}; this probe needs KIND= or --kind", probe_forms()));
  }

  void add_for_kinds(const std::string& text) {
    const std::size_t equals = text.find('=');
    if (equals != 0 && equals < text.find_first_of(":/@")) {
      std::string kind = input::lower_case(text.substr(0, equals));
      std::replace(kind.begin(), kind.end(), '-', '_');  // a preset's name
      add(kind, text.substr(equals + 1));
    } else if (!options_.kinds.empty()) {
      for (const std::string& kind : options_.kinds) add(kind, text);
    } else if (text.starts_with("process:") || text.starts_with("kubernetes:")) {
      add("", text);
    } else {
      reject_missing_kind();
    }
  }

  // An empty `kind` stands for every preset.
  void add(const std::string& kind, const std::string& address) {
    const std::string rest = address.substr(address.find(':') + 1);
    if (address.starts_with("exec:")) {
      choice_.custom.add(kind, std::make_shared<ExecProbe>(rest), choice_.timeout);
    } else if (address.starts_with("http://")) {
      choice_.custom.add(kind, std::make_shared<HttpProbe>(address), choice_.timeout);
    } else if (address.starts_with("https://")) {
      uses_https_ = true;
      choice_.custom.add(kind,
                         std::make_shared<HttpProbe>(address, HttpProbeOptions{options_.probe_ca}),
                         choice_.timeout);
    } else if (address.starts_with("process:")) {
      add_process(kind, rest);
    } else if (address.starts_with("kubernetes:")) {
      for (const kube::Scope& scope : kube::parse_scopes(rest))
        built_in_[kind].scopes.push_back(scope);
    } else {
      throw std::invalid_argument(
          fmt::format("--probe of kind \"{}\" must be one of {}", kind, probe_forms()));
    }
  }

  void add_process(const std::string& kind, const std::string& mode) {
    if (!mode.empty() && mode != "container") {
      throw std::invalid_argument("the process probe must be process: or process:container");
    }
    // Kinds share a probe, and with it one limit on pidfds.
    std::shared_ptr<EvidenceSource>& probe = process_probes_[mode];
    if (!probe) probe = make_process_probe(!mode.empty());
    if (std::exchange(built_in_[kind].process, probe)) {
      throw std::invalid_argument(kind.empty() ? "the process probe is given twice"
                                               : fmt::format("kind {} already has a probe", kind));
    }
  }

  std::shared_ptr<WorkerProbe> assemble(const BuiltIn& parts) {
    if (parts.scopes.empty()) return combine_probes(parts.process, nullptr);
    if (!cluster_) {
      cluster_ = kube::open_cluster(
          {options_.kubernetes_server, options_.probe_ca, options_.kubernetes_token},
          [](const std::string& warning) { log::warn("Kubernetes: {}", warning); });
    }
    return combine_probes(
        parts.process, kube::make_probe(cluster_, parts.scopes, options_.kubernetes_all_workers));
  }

  void reject_unused_options() const {
    if (cluster_) return;
    if (!options_.probe_ca.empty() && !uses_https_ &&
        !options_.on_recovery.starts_with("https://")) {
      throw std::invalid_argument("--probe-ca is given, but there is no https probe");
    }
    if (!(options_.kubernetes_server + options_.kubernetes_token).empty()) {
      throw std::invalid_argument(
          "--kubernetes-server or --kubernetes-token is given, but there is no kubernetes probe");
    }
    if (options_.kubernetes_all_workers) {
      throw std::invalid_argument(
          "--kubernetes-all-workers is given, but there is no kubernetes probe");
    }
  }

  const SuperviseOptions& options_;
  ProbeChoice choice_;
  std::map<std::string, BuiltIn> built_in_;                                // by kind
  std::map<std::string, std::shared_ptr<EvidenceSource>> process_probes_;  // by mode
  std::shared_ptr<kube::Cluster> cluster_;
  bool uses_https_ = false;
};

}  // namespace

std::string probe_forms() {
  return "KIND=exec:PROGRAM, KIND=http://HOST…, KIND=https://HOST…, KIND=process:[container], "
         "KIND=kubernetes:[NAMESPACE,…][/CONTAINER]";
}

ProbeChoice choose_probes(const SuperviseOptions& options) {
  return ProbeChooser(options).choose();
}

void add_probe_options(CLI::App& app, SuperviseOptions& options) {
  app.add_option("--probe", options.probes,
                 probe_forms() +
                     ". May be repeated. Without \"KIND=\", it applies to each --kind, or else to "
                     "every preset. Default: the built-in probes that apply here")
      ->allow_extra_args(false);
  app.add_option("--probe-ca", options.probe_ca,
                 "CA certificates (PEM file) for https and kubernetes probes, instead of the "
                 "system's")
      ->check(blank_fault);
  app.add_option("--kubernetes-server", options.kubernetes_server,
                 "API server for kubernetes probes. Default: that of the supervisor's cluster")
      ->check(blank_fault)
      ->type_name("URL");
  app.add_option("--kubernetes-token", options.kubernetes_token,
                 "file with a bearer token for it. Default: that of the pod's service account")
      ->check(blank_fault)
      ->type_name("FILE");
  app.add_flag("--kubernetes-all-workers", options.kubernetes_all_workers,
               "assert that every worker is a pod of the probed namespaces, so that a worker that "
               "matches no pod is dead even if it was never seen");
}

}  // namespace ql3::cli
