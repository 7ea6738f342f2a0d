#include "client/evidence/kubernetes/pod_cache.hpp"

#include <algorithm>
#include <chrono>
#include <set>
#include <utility>

#include <fmt/format.h>

#include "client/base/text.hpp"
#include "client/evidence/kubernetes/objects.hpp"

namespace ql3::kube {

namespace {

constexpr std::chrono::seconds list_request_timeout{10};
// Without a watch, lists are this far apart, or further if they take long.
constexpr std::chrono::seconds list_pause_min{2};
constexpr std::chrono::seconds list_pause_max{30};
constexpr int list_pause_factor = 10;
constexpr std::chrono::minutes verification_age_max{1};
constexpr std::chrono::milliseconds watch_lag_max{250};
// A server that ends a watch sooner than this is polled instead.
constexpr std::chrono::seconds watch_length_min{1};

}  // namespace

PodCache::PodCache(Api& api, std::string name, const Subscribers& subscribers, Warn warn)
    : api_(api),
      name_(std::move(name)),
      path_(fmt::format("/api/v1/namespaces/{}/pods", url_escaped(name_))),
      subscribers_(subscribers),
      warn_(std::move(warn)),
      thread_(background_thread([this](const std::stop_token& stop) { run(stop); })) {}

NamespaceFacts PodCache::facts(const PodReference& reference,
                               const std::vector<PodSighting>& sightings) {
  const std::lock_guard lock(mutex_);
  NamespaceFacts facts = table_.facts(reference, sightings);
  facts.name = name_;
  facts.error = error_;
  facts.listed = listed_.begun;
  facts.current = watching_ ? BootClock::now() : current_;
  return facts;
}

std::size_t PodCache::size() {
  const std::lock_guard lock(mutex_);
  return table_.size();
}

void PodCache::request_list(Clock::Time since) {
  const std::lock_guard lock(mutex_);
  if (begun_ > since) return;
  interrupt_.request_stop();
  changed_.notify_all();
}

bool PodCache::await_list(Clock::Time since, Clock::Time deadline, const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  changed_.wait_for(lock, stop, deadline - BootClock::now(), [&] { return attempted_ > since; });
  return listed_.begun > since;
}

bool PodCache::is_verified(const std::string& pod, Clock::Time since) {
  const std::lock_guard lock(mutex_);
  const auto found = verified_.find(pod);
  const Read read =
      found != verified_.end() && found->second.begun > listed_.begun ? found->second : listed_;
  // A read says nothing about changes that arrived after it.
  for (const PodPtr& cached : table_.find({PodReference::Form::host, pod})) {
    if (cached->name != pod) continue;
    const bool vanished = cached->removed && !cached->terminal();
    if (read.ended < (vanished ? *cached->removed : cached->changed)) return false;
  }
  return read.begun > since;
}

bool PodCache::verify(const std::string& pod, Clock::Time deadline, const std::stop_token& stop) {
  const Clock::Time begun = BootClock::now();
  // A list with a selector needs no permission beyond `list`.
  std::vector<Pod> found;
  const Api::Reply reply = api_.list(
      path_, fmt::format("&fieldSelector=metadata.name%3D{}", url_escaped(pod)), "PodList",
      [&](const nlohmann::json& item) {
        if (text_at(item, {"metadata", "name"}) == pod) found.push_back(parse_pod(item, name_));
      },
      deadline - begun, stop);
  if (!reply.error.empty()) return false;

  std::unique_lock lock(mutex_);
  const auto agrees = [&] {
    for (const PodPtr& cached : table_.find({PodReference::Form::host, pod})) {
      if (cached->name != pod) continue;
      if (found.empty() && !cached->removed) return false;
      if (found.empty() || cached->uid != found.front().uid) continue;
      return cached->removed ? *cached->removed > begun
                             : same_container_runs(*cached, found.front());
    }
    return found.empty();
  };
  // A pod changes several times as it ends, and the watch may be a moment behind.
  if (!changed_.wait_for(lock, stop, watching_ ? watch_lag_max : Clock::Length(), agrees))
    return false;
  std::erase_if(verified_, [&](const auto& entry) {
    return begun - entry.second.begun > verification_age_max;
  });
  verified_[pod] = {begun, BootClock::now()};
  return true;
}

void PodCache::run(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    const Clock::Time begun = BootClock::now();
    std::string version = list(stop);
    Clock::Length pause = list_pause_min;
    if (!version.empty()) {
      pause = std::clamp<Clock::Length>((BootClock::now() - begun) * list_pause_factor,
                                        list_pause_min, list_pause_max);
    }
    for (bool resume = !version.empty(); resume;) resume = watch(version, stop);
    std::unique_lock lock(mutex_);
    changed_.wait_for(lock, stop, begun + pause - BootClock::now(),
                      [&] { return interrupt_.stop_requested(); });
  }
}

std::string PodCache::list(const std::stop_token& stop) {
  std::unique_lock lock(mutex_);
  begun_ = BootClock::now();
  interrupt_ = {};
  const bool following = error_.empty() && begun_ - current_ < assumed_skew;
  lock.unlock();

  // The table changes only once the list is complete.
  std::vector<Pod> pods;
  const Api::Reply reply = api_.list(
      path_, {}, "PodList",
      [&](const nlohmann::json& item) { pods.push_back(parse_pod(item, name_)); },
      list_request_timeout, stop);
  if (stop.stop_requested()) return {};
  std::string error;
  if (!reply.error.empty()) {
    error = fmt::format("Kubernetes: {}", reply.error);
    if (reply.forbidden()) error += fmt::format(": grant list on pods in namespace {}", name_);
  }

  lock.lock();
  const bool error_changed = std::exchange(error_, error) != error;
  bool pods_changed = false;
  attempted_ = begun_;
  if (error.empty()) {
    pods_changed = table_.assign(std::move(pods), current_, Instant::now(), following);
    listed_ = {begun_, BootClock::now()};
    current_ = begun_;
  }
  changed_.notify_all();
  lock.unlock();
  if (error_changed && !error.empty()) {
    warn_(fmt::format("cannot list the pods of namespace {}: {}", name_, reply.error));
  }
  if (error_changed || pods_changed) subscribers_.wake();
  return reply.version;
}

bool PodCache::watch(std::string& version, const std::stop_token& stop) {
  std::stop_source end;
  const auto end_watch = [&] { end.request_stop(); };
  std::unique_lock lock(mutex_);
  const std::stop_callback on_stop(stop, end_watch);
  const std::stop_callback on_interrupt(interrupt_.get_token(), end_watch);
  watching_ = true;
  lock.unlock();

  const Clock::Time begun = BootClock::now();
  const Api::Reply reply = api_.watch(
      path_, version,
      [&](const nlohmann::json& event) {
        if (!end.stop_requested() && !apply_event(event, version)) end_watch();
      },
      end.get_token());
  if (reply.forbidden() && !std::exchange(warned_of_watch_, true)) {
    warn_(
        fmt::format("no permission to watch pods in namespace {}: polling instead, which is "
                    "slower and can miss the final status of a deleted pod",
                    name_));
  }
  const bool resume =
      reply.error.empty() && !end.stop_requested() && BootClock::now() - begun >= watch_length_min;
  lock.lock();
  watching_ = false;
  if (resume) current_ = BootClock::now();
  lock.unlock();
  return resume;
}

bool PodCache::apply_event(const nlohmann::json& event, std::string& version) {
  const std::string type = text_at(event, {"type"});
  const nlohmann::json& object = field_at(event, {"object"});
  // After an ERROR, usually 410 Gone, or after anything malformed, events may have been lost.
  if (type != "ADDED" && type != "MODIFIED" && type != "DELETED" && type != "BOOKMARK")
    return false;
  version = text_at(object, {"metadata", "resourceVersion"});
  if (version.empty()) return false;
  if (type == "BOOKMARK") return true;

  Pod pod = parse_pod(object, name_);
  const std::string uid = pod.uid;
  const Instant now = Instant::now();
  std::unique_lock lock(mutex_);
  bool relevant = table_.put(std::move(pod), now, true);
  if (type == "DELETED") relevant = table_.remove(uid, now.boot, now.boot) || relevant;
  current_ = now.boot;
  changed_.notify_all();
  lock.unlock();
  if (relevant) subscribers_.wake();
  return true;
}

}  // namespace ql3::kube
