#include "client/evidence/kubernetes/api.hpp"

#include <algorithm>
#include <cstdint>
#include <cstdlib>
#include <fstream>
#include <stdexcept>
#include <string_view>
#include <utility>

#include <fmt/format.h>
#include <unistd.h>

#include "client/base/text.hpp"
#include "client/input/files.hpp"
#include "client/evidence/kubernetes/objects.hpp"
#include "client/evidence/kubernetes/pod_table.hpp"

namespace ql3::kube {

namespace {

// A pod takes about 10 kB.
constexpr int list_chunk_items = 250;
constexpr std::size_t response_bytes_max = 32 * 1024 * 1024;
// A watch is renewed this often, which is also how a silently broken connection is noticed.
constexpr std::chrono::seconds watch_length{20};
constexpr std::chrono::seconds watch_overrun_max{5};

std::string service_account_file(const char* name) {
  return fmt::format("/var/run/secrets/kubernetes.io/serviceaccount/{}", name);
}

std::string in_cluster_server() {
  const char* const host = std::getenv("KUBERNETES_SERVICE_HOST");
  const char* const port = std::getenv("KUBERNETES_SERVICE_PORT");
  if (host == nullptr || port == nullptr) return {};
  const bool ipv6 = std::string_view(host).contains(':');
  return ipv6 ? fmt::format("https://[{}]:{}", host, port)
              : fmt::format("https://{}:{}", host, port);
}

// FNV-1a. The result is stored, so it must not depend on the standard library.
std::string stable_hash(std::string_view text) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char c : text) {
    if (c > ' ') hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  }
  return fmt::format("{:016x}", hash);
}

}  // namespace

bool runs_in_pod() {
  return !in_cluster_server().empty() && access(service_account_file("token").c_str(), R_OK) == 0;
}

std::string own_namespace() {
  std::string name;
  std::ifstream(service_account_file("namespace")) >> name;
  return name;
}

Api::Api(Access access) : access_(std::move(access)) {
  if (access_.server.empty()) {
    access_.server = in_cluster_server();
    if (access_.server.empty()) {
      throw std::invalid_argument(
          "not running in a Kubernetes pod: specify --kubernetes-server and a namespace");
    }
    if (access_.ca_file.empty()) access_.ca_file = service_account_file("ca.crt");
    if (access_.token_file.empty()) access_.token_file = service_account_file("token");
  }
  while (access_.server.ends_with('/')) access_.server.pop_back();
  const std::string scheme = scheme_of_url(access_.server);
  if (scheme.empty()) {
    throw std::invalid_argument("the Kubernetes server is not an http or https URL");
  }
  if (scheme == "http" && !(access_.token_file.empty() && access_.ca_file.empty())) {
    throw std::invalid_argument("a Kubernetes token or CA file requires an https URL");
  }
  // Leaves out any credentials in the URL.
  std::string identity = access_.server.substr(access_.server.rfind('@') + 1);
  if (!access_.ca_file.empty()) {
    std::ifstream file(access_.ca_file);
    if (!file) {
      throw std::invalid_argument(fmt::format("the file \"{}\" cannot be read", access_.ca_file));
    }
    std::getline(file, identity, '\0');
  }
  fingerprint_ = stable_hash(identity);
  if (!access_.token_file.empty() && ::access(access_.token_file.c_str(), R_OK) != 0) {
    input::read_token_file(access_.token_file);  // throws, without repeating a mistyped token
  }
}

HttpAnswer Api::request(const std::string& path, Clock::Length timeout, const std::stop_token& stop,
                        const std::function<void(std::string&)>& hear) {
  try {
    HttpRequest call{
        access_.server + path, access_.ca_file, {}, {}, timeout, response_bytes_max, hear};
    // Kubernetes rotates the token, so the file is read for each request.
    if (!access_.token_file.empty()) {
      call.headers.push_back(
          fmt::format("Authorization: Bearer {}", input::read_token_file(access_.token_file)));
    }
    HttpAnswer answer = fetch(call, stop);
    if (answer.date > 0 && !hear) {
      clock_lead_ = std::max(std::chrono::seconds(answer.date) - Instant::now().wall, Duration());
    }
    return answer;
  } catch (const std::exception& error) {
    return {{}, error.what()};
  }
}

Api::Reply Api::get(const std::string& path, const char* kind, const Visitor& visit,
                    Clock::Length timeout, const std::stop_token& stop) {
  const HttpAnswer answer = request(path, timeout, stop);
  if (!answer.fault.empty()) return {answer.fault, answer.status, {}};
  const auto object = nlohmann::json::parse(answer.text, nullptr, false);
  if (text_at(object, {"kind"}) != kind) {
    return {fmt::format("the response is not a {}", kind), answer.status, {}};
  }
  visit(object);
  return {{}, answer.status, {}};
}

Api::Reply Api::list(const std::string& path, const std::string& query, const char* kind,
                     const Visitor& visit, Clock::Length timeout, const std::stop_token& stop) {
  using Event = nlohmann::json::parse_event_t;
  // Each item is discarded once it has been visited, so that only one is ever held as JSON.
  bool in_items = false;
  const auto take_item = [&](int depth, Event event, const nlohmann::json& value) {
    if (depth == 1 && event == Event::key) in_items = value == "items";
    if (!in_items || depth != 2 || event != Event::object_end) return true;
    visit(value);
    return false;
  };
  for (std::string next;;) {
    const HttpAnswer answer =
        request(fmt::format("{}?limit={}{}{}{}", path, list_chunk_items, query,
                            next.empty() ? "" : "&continue=", url_escaped(next)),
                timeout, stop);
    if (!answer.fault.empty()) return {answer.fault, answer.status, {}};
    const auto chunk = nlohmann::json::parse(answer.text, take_item, false);
    const std::string previous = std::exchange(next, text_at(chunk, {"metadata", "continue"}));
    if (text_at(chunk, {"kind"}) != kind || !field_at(chunk, {"items"}).is_array() ||
        (!next.empty() && next == previous)) {
      return {fmt::format("the response is not a {}", kind), answer.status, {}};
    }
    if (next.empty()) return {{}, answer.status, text_at(chunk, {"metadata", "resourceVersion"})};
  }
}

Api::Reply Api::watch(const std::string& path, const std::string& version, const Visitor& visit,
                      const std::stop_token& stop) {
  const auto take_lines = [&](std::string& received) {
    std::string_view rest = received;
    for (std::size_t end = rest.find('\n'); end != std::string_view::npos; end = rest.find('\n')) {
      if (end > 0) visit(nlohmann::json::parse(rest.substr(0, end), nullptr, false));
      rest.remove_prefix(end + 1);
    }
    received.erase(0, received.size() - rest.size());
  };
  const HttpAnswer answer = request(
      fmt::format("{}?watch=true&allowWatchBookmarks=true&timeoutSeconds={}&resourceVersion={}",
                  path, watch_length.count(), url_escaped(version)),
      watch_length + watch_overrun_max, stop, take_lines);
  if (answer.fault.empty() && !answer.text.empty()) {
    return {"the response is not a stream of events", answer.status, {}};
  }
  return {answer.fault, answer.status, {}};
}

}  // namespace ql3::kube
