// ALTER TABLE ... OWNER TO leaves ql3's objects with the former owner. Neither owner can move them,
// and without the extension ql3 accepts no superuser. So it prints the statements.
#pragma once

#include <optional>
#include <span>
#include <string>

#include "cli/presets/queue.hpp"

namespace ql3::cli::watch {

struct OwnerChange {
  std::string kind;
  std::string former;
  std::string heir;
  bool is_certain = false;  // otherwise any role could have created the objects
  // The extension recovers the queue, and can confine the owner's code.
  bool allows_superuser = false;

  std::string text() const;
  std::string fix() const;
};

// Both read only the system catalogs, and throw StoreError.

std::optional<OwnerChange> find_owner_change(Connection& connection, const presets::Queue& queue);

// One transaction, for each of `queues` that has had the same change.
std::string transfer_script(Connection& connection, const OwnerChange& change,
                            std::span<const presets::Queue> queues, bool allow_published);

}  // namespace ql3::cli::watch
