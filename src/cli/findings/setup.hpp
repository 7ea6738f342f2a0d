// Whether recovery is set up and running: presets, watchers, notifiers and dumps.
#pragma once

#include "cli/queue_db/other_tools.hpp"
#include "cli/findings/workers.hpp"
#include "cli/presets/damage.hpp"

namespace ql3::cli::findings {

Finding damage_finding(const std::string& kind, const presets::Damage& damage,
                       const std::string& fix);

Finding invalid_row_finding(const std::string& kind, const std::string& flaw);

// The session of a notifier has this name, followed by the fault, while a message is undelivered.
inline constexpr std::string_view notify_fault_prefix = "ql3 notify: ";

// `damage` counts only if the preset is not outdated.
std::vector<Finding> examine_preset(const presets::Queue& queue, const presets::Damage& damage);

// The changes of a --table source in which no row has ever matched --running. Throws StoreError.
std::int64_t read_unmatched_changes(inspect::QueueReader& reader, const presets::Queue& queue);

std::vector<Finding> examine_running_option(const presets::Queue& queue,
                                            std::int64_t unmatched_changes);

struct RecoveryFacts {
  bool needs_watcher = false;  // and not ql3 supervise
  bool has_any_watcher = false;
  bool has_control = false;
  bool is_in_control = false;  // the counts are the control database's, and not a watcher's
  bool is_damaged = false;     // which examine_preset() reports
  bool needs_probe = false;    // its view names no worker that a built-in probe could check
};

std::vector<Finding> examine_recovery(const std::string& kind, const oncall::KindCounts& counts,
                                      const Supervision& supervision, RecoveryFacts facts);

// Adds to each protected worker's text that its queue's recovery is paused or not running.
void qualify_protection(std::span<Finding> findings,
                        const std::map<std::string, oncall::KindCounts*>& counts);

std::vector<Finding> examine_notifier(const std::map<std::string, Supervision>& supervision,
                                      std::span<const Session> sessions);

std::vector<Finding> examine_dumps(std::span<const watch::LostDump> dumps);

}  // namespace ql3::cli::findings
