#include "client/evidence/kubernetes/matching.hpp"

#include <algorithm>

#include <fmt/format.h>

#include "client/worker/names.hpp"

namespace ql3::kube {

namespace {

using Form = PodReference::Form;

// No queue truncates a host name to fewer characters.
constexpr std::size_t index_key_max = 60;

// An address as the cluster's DNS writes it in a label.
std::string dashed_address(std::string ip) {
  std::replace_if(
      ip.begin(), ip.end(), [](char c) { return c == '.' || c == ':'; }, '-');
  return ip;
}

std::string host_index_key(const std::string& host) {
  if (is_ip_address(host)) return dashed_address(host);
  return host.substr(0, std::min(host.find('.'), index_key_max));
}

// Whether the reference is `name` followed by a cluster domain, or some leading labels of `name`.
bool is_dns_form(const PodReference& reference, const std::string& name) {
  const std::string& text = reference.text;
  if (reference.form == Form::host_prefix && name.starts_with(text)) return true;
  return (name + '.').starts_with(text + '.') || text.starts_with(name + '.');
}

// FIRST.SERVICE.NAMESPACE.svc, for any service.
bool is_service_record(const PodReference& reference, const std::string& first, const Pod& pod) {
  const std::size_t service_end = reference.text.find('.', first.size() + 1);
  if (!reference.text.starts_with(first + '.') || service_end == std::string::npos) return false;
  return is_dns_form(
      reference, fmt::format("{}.{}.svc", reference.text.substr(0, service_end), pod.name_space));
}

bool matches_address(const PodReference& reference, const Pod& pod) {
  return std::any_of(pod.ips.begin(), pod.ips.end(), [&](const std::string& ip) {
    const std::string label = dashed_address(ip);
    return reference.text == ip || is_service_record(reference, label, pod) ||
           is_dns_form(reference, fmt::format("{}.{}.pod", label, pod.name_space));
  });
}

bool matches_hostname(const PodReference& reference, const Pod& pod) {
  if (reference.text == pod.hostname) return true;
  if (reference.form == Form::host_prefix && pod.hostname.starts_with(reference.text)) return true;
  if (pod.host_network) return may_be_same_host(reference.text, pod.hostname);
  if (pod.subdomain.empty()) return is_service_record(reference, pod.hostname, pod);
  return is_dns_form(reference,
                     fmt::format("{}.{}.{}.svc", pod.hostname, pod.subdomain, pod.name_space));
}

}  // namespace

PodReference pod_reference(const Worker& worker) {
  if (!worker.pod_uid.empty()) return {Form::uid, worker.pod_uid};
  if (worker.pod.contains('=')) return {Form::label, worker.pod};
  const bool truncated = worker.host_truncated && !worker.pod_stated;
  return {truncated ? Form::host_prefix : Form::host, normalized_host(worker.pod)};
}

Match match_pod(const PodReference& reference, const Pod& pod) {
  if (reference.form == Form::uid) return reference.text == pod.uid ? Match::unique : Match::none;
  if (reference.form == Form::label) {
    const bool labelled = pod.labels.contains(fmt::format(",{},", reference.text));
    return labelled ? Match::reusable : Match::none;
  }
  if (reference.text == pod.name) return pod.random_name ? Match::unique : Match::reusable;
  if (!matches_hostname(reference, pod) && !matches_address(reference, pod)) return Match::none;
  return pod.host_network ? Match::node : Match::reusable;
}

std::string index_key(const PodReference& reference) {
  const bool verbatim = reference.form == Form::uid || reference.form == Form::label;
  return verbatim ? reference.text : host_index_key(reference.text);
}

std::vector<std::string> index_keys(const Pod& pod) {
  std::vector<std::string> keys = {host_index_key(pod.name), host_index_key(pod.hostname)};
  for (const std::string& ip : pod.ips) keys.push_back(host_index_key(ip));
  return keys;
}

bool refers_to_address(const PodReference& reference) {
  for (const char separator : {'.', ':'}) {
    std::string address = index_key(reference);
    std::replace(address.begin(), address.end(), '-', separator);
    if (is_ip_address(address)) return true;
  }
  return false;
}

std::string no_match_advice(const PodReference& reference, const std::string& younger_pod) {
  if (!younger_pod.empty()) {
    return fmt::format(
        "pod {} is younger than the job, and no earlier one was seen: if it was created for the "
        "job, set started_at once it runs; otherwise let the worker's connection carry the tag of "
        "ql3 run",
        younger_pod);
  }
  return fmt::format(
      "no pod was seen as {} when the job started: add its namespace to kubernetes:, run a "
      "supervisor on its host, or let its connection carry the tag of ql3 run",
      reference.text);
}

bool is_dns_label(const std::string& name) {
  return !name.empty() && name.size() <= 63 &&
         name.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == std::string::npos;
}

}  // namespace ql3::kube
