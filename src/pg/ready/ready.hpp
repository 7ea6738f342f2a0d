// The checks of ql3_ready: what each finds becomes one row, and nothing that it finds is an error of the call.
// docs/5-extend/extension.md names them all.
#pragma once

#include "pg/ready/scope.hpp"
#include "pg/server/long_text.hpp"
#include "pg/server/result_set.hpp"
#include "pg/session/session.hpp"

namespace ql3::pg {

constexpr std::string_view level_error = "error";
constexpr std::string_view level_warning = "warning";
constexpr std::string_view for_recovery = "recovery";
constexpr std::string_view for_dispatch = "dispatch";
constexpr std::string_view for_both = "recovery, dispatch";
constexpr std::string_view for_upgrade = "upgrade";
constexpr std::string_view for_backup = "backup";

// What a check is: its rows differ in what was found alone.
struct check {
  std::string_view name;  // stable
  std::string_view level;
  std::string_view needed_for;
};

class readiness {
 public:
  explicit readiness(FunctionCallInfo fcinfo) : result_(fcinfo) {}
  void good(const check& which, std::string_view detail) { add(which, true, detail, {}); }
  void bad(const check& which, std::string_view detail, std::string_view remedy) { add(which, false, detail, remedy); }

  // Runs one check in a subtransaction of its own. An error in it becomes a row that is not ok, except a lack of memory
  // or disk space (class 53), which is thrown on.
  template <class Body>
  void run(const check& which, Body&& body) {
    MemoryContext const home = CurrentMemoryContext;
    // The rows go into the store of the call, which outlives the subtransaction; a check adds them last.
    ErrorData* const raised = discard([&] {
      try {
        body();
      } catch (const error& thrown) {
        bad(which, thrown.message(), thrown.hint());
      }
    });
    MemoryContextSwitchTo(home);
    if (raised != nullptr) failed(which, raised);
  }

 private:
  void add(const check& which, bool ok, std::string_view detail, std::string_view remedy);
  void failed(const check& which, ErrorData* raised);

  result_set result_;
};

// The installation: versions, capabilities, the catalog against the contract, rights against what was granted.
void check_versions(readiness& to);
void check_installation(readiness& to, object_scope scope);
void check_rights(readiness& to, object_scope scope);
void check_owners(readiness& to);
void check_ledger(readiness& to);
// What administration has changed.
void check_leftover_indexes(readiness& to);
void check_replica_identities(readiness& to);
// Settings of the server that a promise relies on.
void check_settings(readiness& to, bool is_whole);
// The present state: primary or standby, standbys, halts, sources, what others put in our way.
void check_state(readiness& to);
void check_sources(readiness& to);

}  // namespace ql3::pg
