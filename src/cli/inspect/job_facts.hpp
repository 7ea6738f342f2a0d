// What a queue's own tables tell about single jobs.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <vector>

#include "cli/inspect/reader.hpp"

namespace ql3::cli::inspect {

// Ages are in seconds.
struct RunningFacts {
  // The job was running before ql3 could record it, so the source's start time is too late.
  bool predates_record = false;
  std::string worker;
  std::optional<std::int64_t> age;
  std::optional<std::int64_t> heartbeat_age;
  bool has_live_holder = false;  // also if the source names no worker, after an edit
};

// By ID, for those of the jobs that are running. All functions throw StoreError.
std::map<std::string, RunningFacts> read_running_facts(QueueReader& reader,
                                                       const presets::Queue& queue,
                                                       std::span<const std::string> ids);

// Those that are running or will run again. Nothing if the preset cannot tell.
std::optional<std::set<std::string>> read_unfinished(QueueReader& reader,
                                                     const presets::Queue& queue,
                                                     std::span<const std::string> ids);

// Whether the latest death of its worker has failed the job.
bool read_failed(QueueReader& reader, const presets::Queue& queue, const std::string& id);

// The workers whose changes to the job are rejected; see queues/trigger/fence.sql.
std::vector<std::string> read_fenced_workers(QueueReader& reader, const presets::Queue& queue,
                                             const std::string& id);

}  // namespace ql3::cli::inspect
