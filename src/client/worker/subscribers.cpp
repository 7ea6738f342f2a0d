#include "client/worker/subscribers.hpp"

#include <csignal>
#include <utility>

#include <pthread.h>

namespace ql3 {

std::shared_ptr<void> Subscribers::add(std::function<void()> wake) {
  std::unique_lock lock(shared_->mutex);
  const auto entry = shared_->callbacks.insert(shared_->callbacks.end(), std::move(wake));
  lock.unlock();
  return {shared_.get(), [shared = shared_, entry](void*) {
            const std::lock_guard removing(shared->mutex);
            shared->callbacks.erase(entry);
          }};
}

void Subscribers::wake() const {
  const std::lock_guard lock(shared_->mutex);
  for (const auto& callback : shared_->callbacks) callback();
}

std::jthread background_thread(std::function<void(std::stop_token)> body) {
  // A new thread inherits the signal mask of its creator.
  struct Blocked {
    Blocked() {
      sigset_t all;
      sigfillset(&all);
      pthread_sigmask(SIG_BLOCK, &all, &before);
    }
    ~Blocked() { pthread_sigmask(SIG_SETMASK, &before, nullptr); }
    sigset_t before{};
  };
  const Blocked blocked;
  return std::jthread(std::move(body));
}

}  // namespace ql3
