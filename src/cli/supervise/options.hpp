// What ql3 supervise is asked for on the command line.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "client/duration.hpp"

namespace ql3::cli {

struct SuperviseOptions {
  std::vector<std::string> dsns;
  // The queues' databases, if `dsns` are control databases.
  std::vector<std::string> queue_dsns;
  std::optional<std::string> owner;
  // The name in ql3.supervisors. Unlike --owner, no other process has it.
  std::string instance;
  std::vector<std::string> kinds;
  std::vector<std::string> probes;
  std::string probe_ca;
  std::string kubernetes_server;
  std::string kubernetes_token;
  bool kubernetes_all_workers = false;
  std::optional<int> page_size;
  Milliseconds lease = std::chrono::seconds(30);
  Milliseconds interval = std::chrono::seconds(1);
  Milliseconds recheck = std::chrono::seconds(10);
  Milliseconds grace = std::chrono::seconds(15);
  std::optional<Milliseconds> probe_timeout;
  bool once = false;
  bool until_converged = false;
  int max_passes = 8;
  bool dry_run = false;
  std::optional<Rate> at_most;
  // Where to serve /metrics; empty: nowhere.
  std::string metrics;
  std::string notify;                    // a secret
  std::string on_recovery;               // a secret, if it is a URL; only ql3 watch sets it
  std::optional<std::int64_t> max_wait;  // in seconds
  bool json = false;
  bool reports_only = false;  // `dsns` may then be empty
};

}  // namespace ql3::cli
