// The probe that looks for a process on this host: `process:`.
#pragma once

#include <memory>
#include <span>
#include <string>

#include "client/export.hpp"
#include "client/probe.hpp"

namespace ql3 {

// Asks for the process that the columns `host`, `pid` and `started_at` of the source's row name.
// not_running only where that is proven: on the host of that name, which is this one, nobody has
// the pid, or somebody who came later. Another host, a right that is missing, a row that doesn't
// say who works on it: unknown.
class QL3_API ProcessProbe final : public Probe {
 public:
  // A container sees its own processes only. There the answer is unknown, unless `same_container`
  // says that the workers run in this very one.
  explicit ProcessProbe(bool same_container = false);

  std::string identity() const override { return "process"; }
  ProbeAnswer judge(const Target& target, const ProbeCall& call) override;
  bool judge_page(std::span<const Target> page, const PageCall& call) override;

 private:
  std::shared_ptr<Probe> probe_;
};

}  // namespace ql3
