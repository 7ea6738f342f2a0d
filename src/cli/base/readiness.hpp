// What ql3_ready says of a control database.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/connection.hpp"

namespace ql3::cli {

struct ReadyCheck {
  std::string name;    // stable
  bool error = false;  // else a warning
  bool ok = false;
  std::string needed_for;
  std::string detail;
  std::string remedy;  // empty when ok

  bool is_needed_for(std::string_view what) const {
    return needed_for.find(what) != std::string::npos;
  }
  // Keeps `what` (recovery, dispatch) from working as promised.
  bool forbids(std::string_view what) const { return error && !ok && is_needed_for(what); }
};

// Throws StoreError, which names the update, if the extension is too old for this program.
void require_current_extension(Connection& connection);

// Every check, in the order of the server. Read-only, also on a standby. Throws StoreError.
// Call ql3_ready only through this function: for an extension that is too old, it returns one
// failed check instead.
std::vector<ReadyCheck> ask_ready(Connection& connection);

// The checks that keep the database from doing what `need` (recovery, dispatch) requires.
// `excepted` is a check whose answer comes better from elsewhere. Throws StoreError.
std::vector<ReadyCheck> obstacles_to(Connection& connection, std::string_view need,
                                     std::string_view excepted = {});

// The same as text, with each remedy; empty if there are none.
std::string unreadiness(Connection& connection, std::string_view need,
                        std::string_view excepted = {});

}  // namespace ql3::cli
