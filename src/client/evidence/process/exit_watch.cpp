#include "client/evidence/process/exit_watch.hpp"

#include <chrono>
#include <utility>

#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <unistd.h>

namespace ql3 {

ExitWatch::ExitWatch() : poll_(epoll_create1(EPOLL_CLOEXEC)), stop_event_(eventfd(0, EFD_CLOEXEC)) {
  if (rlimit limit{}; getrlimit(RLIMIT_NOFILE, &limit) == 0) capacity_ = limit.rlim_cur / 4;
}

std::shared_ptr<void> ExitWatch::subscribe(std::function<void()> wake) {
  const std::lock_guard lock(mutex_);
  if (!thread_.joinable() && add_to_poll(stop_event_, 0)) {
    thread_ = background_thread([this](const std::stop_token& stop) { run(stop); });
  }
  return subscribers_.add(std::move(wake));
}

void ExitWatch::watch(std::int64_t pid) {
  const std::lock_guard lock(mutex_);
  if (const auto known = watched_.find(pid); known != watched_.end()) {
    known->second.wanted = BootClock::now();
    return;
  }
  if (!thread_.joinable() || watched_.size() >= capacity_) return;
  Descriptor pidfd(static_cast<int>(syscall(SYS_pidfd_open, static_cast<pid_t>(pid), 0U)));
  if (add_to_poll(pidfd, pid)) watched_.emplace(pid, Watched{std::move(pidfd), BootClock::now()});
}

bool ExitWatch::add_to_poll(const Descriptor& descriptor, std::int64_t pid) {
  epoll_event event{};
  event.events = EPOLLIN | EPOLLONESHOT;
  event.data.u64 = static_cast<std::uint64_t>(pid);
  return epoll_ctl(poll_.number(), EPOLL_CTL_ADD, descriptor.number(), &event) == 0;
}

void ExitWatch::run(const std::stop_token& stop) {
  constexpr std::chrono::milliseconds unwanted_max = std::chrono::minutes(1);
  constexpr int batch = 64;
  const std::stop_callback interrupt(stop, [this] { eventfd_write(stop_event_.number(), 1); });
  for (;;) {
    epoll_event events[batch];
    const int count = epoll_wait(poll_.number(), events, batch, unwanted_max.count());
    if (stop.stop_requested()) return;
    {
      const std::lock_guard lock(mutex_);
      for (int at = 0; at < count; ++at) {
        watched_.erase(static_cast<std::int64_t>(events[at].data.u64));
      }
      const Clock::Time oldest = BootClock::now() - unwanted_max;
      std::erase_if(watched_, [&](const auto& entry) { return entry.second.wanted < oldest; });
    }
    if (count > 0) subscribers_.wake();
  }
}

}  // namespace ql3
