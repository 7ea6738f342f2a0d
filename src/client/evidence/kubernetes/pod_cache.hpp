// Keeps the pods of one namespace up to date with one list and a watch.
#pragma once

#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <stop_token>
#include <string>
#include <thread>
#include <vector>

#include "client/evidence/kubernetes/api.hpp"
#include "client/evidence/kubernetes/pod_table.hpp"
#include "client/evidence/kubernetes/rules.hpp"
#include "client/worker/subscribers.hpp"

namespace ql3::kube {

// Falls back on repeated lists where it cannot watch. Thread rule: any thread.
class PodCache {
 public:
  using Warn = std::function<void(const std::string&)>;

  PodCache(Api& api, std::string name, const Subscribers& subscribers, Warn warn);

  // Never waits for the network.
  NamespaceFacts facts(const PodReference& reference, const std::vector<PodSighting>& sightings);

  // Asks for a new list, unless one has begun since `since`.
  void request_list(Clock::Time since);
  // Waits for the end of a list that began after `since`. Returns whether it succeeded.
  bool await_list(Clock::Time since, Clock::Time deadline, const std::stop_token& stop);

  // Whether the server has confirmed since `since` what the cache holds under this pod name.
  bool is_verified(const std::string& pod, Clock::Time since);
  // Reads the pod from the server, and returns whether the cache agrees.
  bool verify(const std::string& pod, Clock::Time deadline, const std::stop_token& stop);

  std::size_t size();

 private:
  struct Read {
    Clock::Time begun{};
    Clock::Time ended{};
  };

  void run(const std::stop_token& stop);
  // Returns the version to watch from, or nothing after an error.
  std::string list(const std::stop_token& stop);
  // Returns whether the watch can be resumed from `version`.
  bool watch(std::string& version, const std::stop_token& stop);
  bool apply_event(const nlohmann::json& event, std::string& version);

  Api& api_;
  const std::string name_;
  const std::string path_;
  const Subscribers& subscribers_;
  const Warn warn_;
  bool warned_of_watch_ = false;

  std::mutex mutex_;
  std::condition_variable_any changed_;
  PodTable table_;
  std::string error_ = "Kubernetes: waiting for the first list of pods";
  Clock::Time begun_{};      // the start of the latest list
  Clock::Time attempted_{};  // the start of the latest list that has ended
  Read listed_;              // the latest list that succeeded
  Clock::Time current_{};
  bool watching_ = false;
  // Requested to abandon the watch or the pause for a new list.
  std::stop_source interrupt_;
  std::map<std::string, Read> verified_;
  std::jthread thread_;
};

}  // namespace ql3::kube
