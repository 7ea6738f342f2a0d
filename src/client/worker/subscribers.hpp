// Support for probes that learn of events on a background thread.
#pragma once

#include <functional>
#include <list>
#include <memory>
#include <mutex>
#include <stop_token>
#include <thread>

namespace ql3 {

// The callbacks of WorkerProbe::subscribe. Thread rule: any thread.
class Subscribers {
 public:
  // No call of `wake` is in progress once the handle is destroyed. It may outlive this object.
  std::shared_ptr<void> add(std::function<void()> wake);
  void wake() const;

 private:
  struct Shared {
    std::mutex mutex;
    std::list<std::function<void()>> callbacks;
  };
  std::shared_ptr<Shared> shared_ = std::make_shared<Shared>();
};

// Starts a thread that never receives the program's signals.
std::jthread background_thread(std::function<void(std::stop_token)> body);

}  // namespace ql3
