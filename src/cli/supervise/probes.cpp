#include "cli/supervise/probes.hpp"

#include <algorithm>
#include <stdexcept>
#include <string_view>

#include <fmt/format.h>

#include "cli/command.hpp"
#include "client/process/probe.hpp"
#include "client/worker/combined_probe.hpp"
#include "client/exec_probe.hpp"
#include "client/http_probe.hpp"
#include "client/kubernetes_probe.hpp"
#include "client/process_probe.hpp"

namespace ql3::cli {

namespace {

// What an address may begin with. To add one: a row here, its class above, or in src/client where
// embedders are to have it too, a test, and its part of docs/probes.md.
struct Scheme {
  std::string_view begin;
  const char* rest;  // what follows, in words
  std::shared_ptr<Probe> (*make)(const std::string& address, const SuperviseOptions& options);
};

const Scheme schemes[] = {
    {"exec:", "PROGRAM",
     [](const std::string& address, const SuperviseOptions&) -> std::shared_ptr<Probe> {
       return std::make_shared<ExecProbe>(address.substr(address.find(':') + 1));
     }},
    {"http://", "HOST…",
     [](const std::string& address, const SuperviseOptions&) -> std::shared_ptr<Probe> {
       return std::make_shared<HttpProbe>(address);
     }},
    {"https://", "HOST…",
     [](const std::string& address, const SuperviseOptions& options) -> std::shared_ptr<Probe> {
       return std::make_shared<HttpProbe>(address, HttpProbeOptions{options.probe_ca});
     }},
    {"process:", "[container]",
     [](const std::string& address, const SuperviseOptions&) -> std::shared_ptr<Probe> {
       const bool same_container = address == "process:container";
       if (!same_container && address != "process:") {
         throw std::invalid_argument("after process: comes nothing, or the word container");
       }
       return std::make_shared<ProcessProbe>(same_container);
     }},
    {"kubernetes:", "[NAMESPACE][/CONTAINER]",
     [](const std::string& address, const SuperviseOptions& options) -> std::shared_ptr<Probe> {
       const std::string place = address.substr(address.find(':') + 1);
       const std::size_t slash = std::min(place.find('/'), place.size());
       return std::make_shared<KubernetesProbe>(KubernetesOptions{
           place.substr(0, slash), place.substr(std::min(slash + 1, place.size())),
           options.kubernetes_server, options.probe_ca, options.kubernetes_token});
     }},
};

bool begins_with(std::string_view text, std::string_view part) {
  return text.substr(0, part.size()) == part;
}

Milliseconds timeout_for(const SuperviseOptions& options) {
  if (options.probe_timeout) return *options.probe_timeout;
  return std::min(ProbeRegistry::timeout_default, options.lease - std::chrono::milliseconds(251));
}

}  // namespace

std::string probe_forms() {
  std::string forms;
  for (const Scheme& one : schemes) {
    forms += fmt::format("{}KIND={}{}", forms.empty() ? "" : ", ", one.begin, one.rest);
  }
  return forms;
}

std::shared_ptr<const ProbeRegistry> make_probes(const SuperviseOptions& options) {
  auto probes = std::make_shared<ProbeRegistry>();
  bool any_takes_ca = false;
  bool any_kubernetes = false;
  for (const std::string& text : options.probes) {
    const std::size_t equals = text.find('=');
    std::string kind = text.substr(0, equals);
    std::replace(kind.begin(), kind.end(), '-', '_');  // a preset's name
    if (equals == std::string::npos || kind.find_first_of(":/@") != std::string::npos) {
      throw std::invalid_argument("--probe is none of " + probe_forms());
    }
    const std::string address = text.substr(equals + 1);
    const Scheme* const scheme =
        std::find_if(std::begin(schemes), std::end(schemes),
                     [&](const Scheme& one) { return begins_with(address, one.begin); });
    if (scheme == std::end(schemes)) {
      throw std::invalid_argument(
          fmt::format("--probe of kind \"{}\" is none of {}", kind, probe_forms()));
    }
    probes->add(kind, scheme->make(address, options), timeout_for(options));
    any_kubernetes = any_kubernetes || begins_with(address, "kubernetes:");
    any_takes_ca = any_takes_ca || any_kubernetes || begins_with(address, "https://");
  }
  if (!options.probe_ca.empty() && !any_takes_ca) {
    throw std::invalid_argument("--probe-ca is given, but there is no https probe");
  }
  if (!any_kubernetes && !(options.kubernetes_server + options.kubernetes_token).empty()) {
    throw std::invalid_argument(
        "--kubernetes-server or --kubernetes-token is given, but there is no kubernetes probe");
  }
  return probes;
}

ProbeChoice choose_probes(const SuperviseOptions& options) {
  ProbeChoice choice;
  choice.timeout = timeout_for(options);
  const auto all = make_probes(options);
  for (const std::string& text : options.probes) {
    std::string kind = text.substr(0, text.find('='));
    std::replace(kind.begin(), kind.end(), '-', '_');
    const std::string address = text.substr(kind.size() + 1);
    if (address.starts_with("process:")) {
      choice.built_in[kind] = combine_probes(make_process_probe(address != "process:"), nullptr);
    } else {
      choice.custom.add(kind, all->find(kind)->probe, choice.timeout);
    }
  }
  if (options.probes.empty()) choice.automatic = combine_probes(make_process_probe(false), nullptr);
  return choice;
}

void add_probe_options(CLI::App& app, SuperviseOptions& options) {
  app.add_option("--probe", options.probes,
                 probe_forms() + ". May be repeated. Default: the built-in probes that apply here")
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
}

}  // namespace ql3::cli
