// What ql3 top shows: the views of people on call, read at one moment.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include <nlohmann/json.hpp>

#include "cli/findings/finding.hpp"

namespace ql3::cli {

// A target that is held, waits or is parked, or an attempt at a dispatch that is open.
struct TopRow {
  // claimed, expired, retry, resolved, available or manual; of an attempt its standing.
  std::string state;
  std::string kind;
  std::string id;
  std::string owner;
  // A target's version; an attempt has none.
  std::optional<long long> version;
  long long failures = 0;
  // Seconds: held, parked or open for, or since it was lost.
  std::optional<long long> age;
  std::string detail;
  // The job's state as ql3 status names it; empty for a dispatch or a job that is not listed.
  std::string label = {};
  std::string type = {};
  // Shown only as one of the oldest jobs. In JSON, "rows" has no such job.
  bool is_healthy = false;

  const std::string& shown_state() const { return label.empty() ? state : label; }
  bool is_same_as(const TopRow& other) const {
    return kind == other.kind && id == other.id && version.has_value() == other.version.has_value();
  }
  // ql3_release brings back what waits or is parked.
  bool can_be_released() const {
    return version && (state == "manual" || state == "retry" || state == "resolved");
  }
};

struct TopSnapshot {
  std::string at;  // the server's clock, HH:MM:SS
  bool writable = false;
  // Some view had more rows than are read.
  bool more = false;
  std::vector<TopRow> rows;
  nlohmann::ordered_json backlog = nlohmann::ordered_json::array();  // only --json shows it
  std::vector<std::string> halted;
  findings::Report report = {};
  bool is_standby = false;
};

nlohmann::ordered_json to_json(const TopSnapshot& snapshot);

}  // namespace ql3::cli
