// What ql3_ready says of a control database.
#pragma once

#include <cstdint>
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
  // The check of a halt also fails if it raises an error. ql3_ready has no column for that, but
  // only a halt has one of these functions as its remedy.
  bool awaits_confirmation() const { return is_halt_ended_by("ql3.ql3_confirm_promotion("); }
  bool is_halt() const {
    return awaits_confirmation() || is_halt_ended_by("ql3.ql3_unhalt_dispatch(");
  }
  bool is_halt_ended_by(std::string_view function) const {
    return name == "dispatch_halt" && remedy.contains(function);
  }
  // Keeps `what` (recovery, dispatch) from working as promised.
  bool forbids(std::string_view what) const { return error && !ok && is_needed_for(what); }
};

enum class ReadyExtent : std::uint8_t {
  everything,
  errors,    // omits the checks of sources, which only warn, and read every queue
  dispatch,  // only what could repeat an action or lose its record
  state      // only the versions and the server's state, which includes a halt
};

// Throws StoreError, which names the update, if the extension is too old for this program.
void require_current_extension(Connection& connection);
// Whether the database has the extension, and this role has no profile that shows anything of it.
bool is_extension_closed(Connection& connection);

// The checks, in the order of the server. Read-only, also on a standby. Throws StoreError.
// Call ql3_ready only through this function: for an extension that is too old, it returns one
// failed check instead.
std::vector<ReadyCheck> ask_ready(Connection& connection,
                                  ReadyExtent extent = ReadyExtent::everything);

// The failed checks for which ql3 dispatch refuses to run. Throws StoreError.
std::vector<ReadyCheck> obstacles_to_dispatch(Connection& connection);

// Why a supervisor or ql3 dispatch (`need` is recovery or dispatch) must not start, with each
// remedy; empty if it may. Throws StoreError.
std::string unreadiness(Connection& connection, std::string_view need);

}  // namespace ql3::cli
