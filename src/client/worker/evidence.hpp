// What one source of evidence reports about a worker. evidence/precedence.hpp ranks the signs.
#pragma once

#include <functional>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "client/worker/worker_probe.hpp"

namespace ql3 {

enum class Sign {
  none,
  // From the records of `ql3 run`.
  wrapper_exit,
  child_missing,
  lease_held,
  lease_expired,
  presumed_dead,
  // From `process:`.
  process_running,
  process_exit,
  process_missing,
  process_unseen,
  process_elsewhere,
  // From `kubernetes:`.
  pod_running,
  container_exit,
  pod_gone,
  // From either probe, once the wrapper's lease has lapsed.
  maybe_frozen,
};

struct Evidence {
  Sign sign = Sign::none;
  // The answer if this evidence prevails.
  ProbeAnswer answer;
  // The kubelet has evicted the worker, or it was killed for lack of memory.
  bool lacked_resources = false;
};

// The part of a WorkerProbe that consults one outside system. Its methods have the same contracts.
class EvidenceSource {
 public:
  virtual ~EvidenceSource() = default;

  virtual std::string identity() const = 0;
  virtual std::vector<Evidence> gather(std::span<const Worker> workers, const WorkerCheck& how) = 0;
  virtual std::string place() const { return {}; }
  virtual std::shared_ptr<void> subscribe(std::function<void()> wake) = 0;
};

}  // namespace ql3
