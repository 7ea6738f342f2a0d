// Test connections, which show whether a wrapper that has lost its session could get in again.
// A witness makes them before a presumption; see queues/common/routes.sql.
#pragma once

#include <future>
#include <optional>

#include "cli/run/launch.hpp"
#include "cli/run/registrations.hpp"
#include "cli/run/registry.hpp"
#include "cli/run/round_warnings.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

class EntryTest {
 public:
  EntryTest(const Launch& launch, Registry& registry, Registrations& tables,
            RoundWarnings& warnings);

  // Call it after each renewal. It reports a test that has failed, and starts the next if that is
  // needed or due. A full pool keeps a test waiting, so it runs on its own thread.
  void run(bool is_needed);

 private:
  void start();
  void finish();

  const Launch& launch_;
  Registry& registry_;
  Registrations& tables_;
  RoundWarnings& warnings_;
  std::future<std::optional<StoreError>> test_;
  std::optional<StoreError> refusal_;  // of the last test
  bool is_reported_ = true;
  std::optional<Clock::Time> due_;  // of a test that no presumption needs
};

}  // namespace ql3::cli::wrapper
