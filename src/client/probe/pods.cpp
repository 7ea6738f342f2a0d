#include "client/probe/pods.hpp"

#include <fstream>
#include <iterator>
#include <utility>

#include <fmt/format.h>

#include "client/probe/exchange.hpp"

namespace ql3 {

namespace {

using Json = nlohmann::json;

constexpr std::chrono::seconds clocks_apart_max{5};

// Pods of one request: some 10 KB each.
constexpr int page_size = 250;
constexpr std::size_t page_bytes_max = 32 * 1024 * 1024;
// Names of hosts are cut here; that of the pod goes on.
constexpr std::size_t host_name_max = 63;

std::string text_at(const Json& object, const char* path) {
  const Json::json_pointer at(path);
  return object.contains(at) && object[at].is_string() ? object[at].get<std::string>() : "";
}

// In a URL.
std::string escaped(const std::string& text) {
  std::string out;
  for (const char c : text) {
    const bool plain = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                       c == '-' || c == '_' || c == '.';
    out += plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<unsigned char>(c));
  }
  return out;
}

// Read for each list: Kubernetes renews it.
std::string token_in(const std::string& file) {
  std::ifstream text(file);
  std::string token;
  text >> token;
  return token;
}

enum class Seen { alive, ended, unclear };

struct Container {
  Seen seen;
  std::string words;
};

// A container that began anew is another worker than the one that lived at `started_at`.
Container look_at(const Json& status, const std::optional<UnixTime>& started_at) {
  const std::string ended = text_at(status, "/state/terminated/reason");
  if (status.contains("/state/terminated"_json_pointer)) return {Seen::ended, "ended: " + ended};
  if (status.contains("/state/waiting"_json_pointer)) {
    const std::string why = "waits: " + text_at(status, "/state/waiting/reason");
    const bool ran = status.contains("/lastState/terminated"_json_pointer);
    return {ran ? Seen::ended : Seen::unclear, why};
  }
  const std::string since = text_at(status, "/state/running/startedAt");
  const auto began = unix_time(since);
  if (!began) return {Seen::unclear, "unknown"};
  const std::string words = "runs since " + since;
  if (!started_at || *began <= *started_at) return {Seen::alive, words};
  return {*began > *started_at + clocks_apart_max ? Seen::ended : Seen::unclear, words};
}

struct Look {
  Seen seen;
  std::string words;
  Json containers = Json::object();
  Why why = Why::provider_unavailable;
};

Look look_at_pod(const Json& pod, const Worker& worker, const std::string& container) {
  const std::string phase = text_at(pod, "/status/phase");
  if (phase == "Succeeded" || phase == "Failed") return {Seen::ended, "ended"};
  const auto created = unix_time(text_at(pod, "/metadata/creationTimestamp"));
  if (created && worker.started_at && *created > *worker.started_at + clocks_apart_max) {
    return {Seen::ended, "was replaced by one of the same name"};
  }
  Look look{Seen::unclear, ""};
  int alive = 0, ended = 0, unclear = 0;
  const Json statuses = pod.value("/status/containerStatuses"_json_pointer, Json::array());
  for (const Json& status : statuses) {
    const std::string name = text_at(status, "/name");
    if (!container.empty() && name != container) continue;
    const Container one = look_at(status, worker.started_at);
    look.containers[name] = one.words;
    ++(one.seen == Seen::alive ? alive : one.seen == Seen::ended ? ended : unclear);
  }
  if (ended > 0 && alive + unclear == 0) return {Seen::ended, "has ended", look.containers};
  if (look.containers.empty()) {
    look.words = "has no such container yet";
  } else if (ended + unclear > 0) {
    look.why = Why::identity_unverifiable;
    look.words = alive + ended > 0 ? "has some containers that ended: name the worker's"
                                   : "may have begun anew";
  } else if (phase != "Running") {
    look.words = fmt::format("is {}", phase);
  } else if (!text_at(pod, "/metadata/deletionTimestamp").empty()) {
    look.words = "is being ended";
  } else {
    return {Seen::alive, "runs", look.containers};
  }
  return look;
}

// By its name, or by a label: "worker=7".
bool is_of(const Json& pod, const std::string& asked) {
  const std::size_t equals = asked.find('=');
  if (equals == std::string::npos) return text_at(pod, "/metadata/name") == asked;
  const Json labels = pod.value("/metadata/labels"_json_pointer, Json::object());
  return labels.is_object() &&
         labels.value(asked.substr(0, equals), Json()) == Json(asked.substr(equals + 1));
}

}  // namespace

PodList pods_of(const std::string& name_space, const KubernetesOptions& options,
                Clock::Length timeout, const std::stop_token& stop) {
  const Clock::Time until = BootClock::now() + timeout;
  HttpRequest request{{}, options.ca_file, {}, {}, {}, page_bytes_max, {}};
  if (!options.token_file.empty()) {
    request.headers.push_back("Authorization: Bearer " + token_in(options.token_file));
  }
  const std::string first = fmt::format("{}/api/v1/namespaces/{}/pods?limit={}", options.server,
                                        escaped(name_space), page_size);
  PodList list;
  for (std::string next;;) {
    request.url = next.empty() ? first : first + "&continue=" + escaped(next);
    request.timeout = until - BootClock::now();
    HttpAnswer answer = fetch(request, stop);
    if (!answer.fault.empty()) return {{}, "Kubernetes: " + answer.fault};
    Json page = Json::parse(answer.text, nullptr, false);
    if (!page.is_object() || text_at(page, "/kind") != "PodList" || !page["items"].is_array()) {
      return {{}, "Kubernetes answered no list of pods"};
    }
    for (Json& pod : page["items"]) list.pods.push_back(std::move(pod));
    next = text_at(page, "/metadata/continue");
    if (next.empty()) return list;
  }
}

ProbeAnswer judge_pod(const Worker& worker, const PodList& list, const KubernetesOptions& options) {
  if (!list.fault.empty()) return no_answer(list.fault);
  const std::string& name_space = worker.name_space;
  // As from a wrong namespace, or one that doesn't exist.
  if (list.pods.empty()) return no_answer(fmt::format("namespace {} has no pods", name_space));
  Json evidence = {{"namespace", name_space}, {"pod", worker.pod}};
  const auto answer = [&](Verdict verdict, const std::string& words) {
    evidence["seen"] = words;
    return ProbeAnswer{verdict, Why::none, fmt::format("pod {} {}", worker.pod, words),
                       evidence.dump(-1, ' ', false, Json::error_handler_t::replace)};
  };
  std::string ended;
  for (const Json& pod : list.pods) {
    if (!is_of(pod, worker.pod)) continue;
    const Look look = look_at_pod(pod, worker, options.container);
    evidence["phase"] = text_at(pod, "/status/phase");
    evidence["containers"] = look.containers;
    if (look.seen == Seen::alive) return answer(Verdict::running, look.words);
    if (look.seen == Seen::unclear) {
      return {Verdict::unknown, look.why, fmt::format("pod {} {}", worker.pod, look.words), {}};
    }
    ended = look.words;
  }
  if (!ended.empty()) return answer(Verdict::not_running, ended);
  if (worker.pod.size() >= host_name_max && worker.pod.find('=') == std::string::npos) {
    return no_answer(fmt::format("{} may be the beginning of a pod's name", worker.pod));
  }
  return answer(Verdict::not_running,
                fmt::format("is none of the {} of its namespace", list.pods.size()));
}

}  // namespace ql3
