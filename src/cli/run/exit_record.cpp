#include "cli/run/exit_record.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <string>
#include <thread>
#include <vector>

#include <unistd.h>

#include "cli/log.hpp"
#include "cli/run/system.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

namespace {

enum class ExitProgress { unrecorded, unreleased, complete };

ExitProgress record_exit_in(const std::string& table, const Launch& launch, Registry& registry,
                            int wait_status) {
  ExitProgress progress = ExitProgress::unrecorded;
  try {
    // The worker may have claimed jobs before the wrapper could register.
    registry.enroll(table);
    registry.record_exit(table, wait_status);
    progress = ExitProgress::unreleased;
    const std::vector<std::string> waiting = registry.release(table);
    if (std::ranges::find(waiting, launch.tag) == waiting.end()) progress = ExitProgress::complete;
  } catch (const StoreError& error) {
    // A schema that this role cannot use holds none of its jobs.
    if (error.code() == StoreCode::denied) progress = ExitProgress::complete;
  }
  return progress;
}

ExitProgress record_exit_everywhere(const Launch& launch, Registry& registry, int wait_status) {
  try {
    ExitProgress least = ExitProgress::complete;
    for (const auto& [table, trusted] : registry.tables()) {
      if (trusted) least = std::min(least, record_exit_in(table, launch, registry, wait_status));
    }
    return least;
  } catch (const StoreError&) {
    return ExitProgress::unrecorded;
  }
}

}  // namespace

void record_and_exit(const Launch& launch, Registry& registry, int wait_status,
                     const std::function<bool()>& acquire) {
  std::atomic<ExitProgress> progress = ExitProgress::unrecorded;
  // On a thread, because connecting and resolving a host name cannot be interrupted.
  const std::future<void> recording = std::async(std::launch::async, [&] {
    const bool retry = acquire();
    for (Milliseconds delay(10);; delay = std::min(delay * 2, Milliseconds(250))) {
      progress = record_exit_everywhere(launch, registry, wait_status);
      if (progress == ExitProgress::complete) break;
      if (progress == ExitProgress::unrecorded && !retry) break;
      std::this_thread::sleep_for(delay);
    }
    registry.disconnect();
  });
  recording.wait_for(std::chrono::seconds(5));
  if (progress == ExitProgress::unrecorded) {
    log::warn("could not record the exit of {}: the database or its table is unavailable",
              launch.tag);
  } else if (progress == ExitProgress::unreleased) {
    log::warn("sessions of {} may still be active; another wrapper will release its jobs",
              launch.tag);
  }
  _exit(shell_status(wait_status));
}

}  // namespace ql3::cli::wrapper
