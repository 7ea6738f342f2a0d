// The tables in which a wrapper has registered, and statements that serve many of them at once.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "cli/run/registry.hpp"
#include "client/store_error.hpp"

namespace ql3::cli::wrapper {

struct Registration {
  IncarnationTable table;
  Clock::Time lease_end;
  bool can_expire = false;
  Clock::Time prune_at = {};
  bool release_due = false;
  bool is_witness = false;
  bool keeps_turn = false;  // it was the witness twice in a row
  bool is_check_due = false;
  bool is_quiet = false;
  bool is_troubled = false;                        // a statement on it has just failed
  int breaks = 0;                                  // of the connection, at its last renewal
  std::optional<Clock::Time> shutdown_until = {};  // as last reported to it
};

// By the table's name.
using Registrations = std::map<std::string, Registration>;

using TableFilter = std::function<bool(const Registration&)>;
using TableFailure = std::function<void(const std::string& table, const StoreError&)>;

// Calls `work` for as few groups as possible. If it throws, each table of that group is tried
// alone, so that a locked or damaged one does not hold up the others. A lost connection ends it.
void in_groups(Registrations& tables, const TableFilter& is_wanted,
               const std::function<void(TableGroup)>& work, const TableFailure& fail);

}  // namespace ql3::cli::wrapper
