// The parts of ql3 attach, ql3 detach and ql3 ready that concern presets.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "cli/base/command.hpp"
#include "cli/presets/install.hpp"
#include "cli/presets/install_summary.hpp"
#include "cli/presets/known_queues.hpp"
#include "cli/base/readiness.hpp"

namespace ql3::cli::presets {

// --table, and the fields of TableOptions.
struct TableRequest {
  std::string name;
  std::optional<std::string> running;
  std::optional<std::string> worker;
  std::optional<std::string> started;
  std::optional<std::string> requeue;
  std::optional<std::string> fail;
  std::optional<std::string> fail_when;
  std::optional<std::string> then;
  std::optional<std::string> then_failed;
  std::optional<std::string> type;
  std::optional<std::string> ignore_columns;
  std::optional<bool> inserter_runs;
  std::optional<std::string> waiting;
  std::optional<std::string> due;
  std::optional<std::string> pid;
  std::optional<std::string> queue;

  bool operator==(const TableRequest&) const = default;

  // --then and --then-failed also apply to a library.
  bool needs_table() const {
    TableRequest only_then;
    only_then.then = then;
    only_then.then_failed = then_failed;
    return *this != only_then;
  }
};

// A setting that is not given keeps its installed value. An attached table needs only its kind.
struct AttachRequest {
  std::string preset;
  TableRequest table;
  std::string schema;
  std::string kind;
  std::optional<int> max_deaths;
  std::optional<Milliseconds> max_runtime;         // 0: off
  std::optional<Milliseconds> restart_stalled;     // 0: off
  std::optional<Milliseconds> result_wait;         // 0: off
  std::optional<Milliseconds> last_attempt_delay;  // 0: off
  std::optional<bool> spare_deploys;
  std::optional<bool> has_outbox;
  std::string on_death;
  std::optional<bool> trust_pooler;
  std::optional<bool> has_fence;
  std::optional<Form> form;  // --trigger or --no-trigger
  std::string objects;       // own-schema or queue-schema
  bool allow_published = false;
  bool install_only = false;
  bool is_setup = false;  // ql3 setup gives the worker's command itself, and no advice about probes
  LockLimits locks;
};

struct DetachRequest {
  std::string kind;
  std::string schema;
  bool dry_run = false;
  LockLimits locks;
};

// With `summary`, it only adds the queue to that. With `known`, it updates those instead of
// detecting the queues. Returns the kind, if it has installed a queue.
std::optional<std::string> attach_preset(const DatabaseOptions& database,
                                         const AttachRequest& request, const Consent& consent,
                                         InstallSummary* summary = nullptr,
                                         KnownQueues* known = nullptr);

// Throws std::invalid_argument if a database cannot have this many attached queues.
void require_room_for(std::size_t queues);

// Whether `request` would change a setting of the installed queue.
bool changes_settings(const AttachRequest& request, const Queue& installed);

// Returns false, and does nothing, if the kind is not a preset's.
bool detach_preset(const DatabaseOptions& database, const DetachRequest& request);

// For each installed preset, a warning if this CLI has a newer revision, and one if it is damaged.
std::vector<ReadyCheck> check_revisions(Connection& connection);

}  // namespace ql3::cli::presets
