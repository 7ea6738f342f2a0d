// Whose rights code runs with (docs/5-extend/security.md). The functions of ql3 run as their caller, so that nothing
// the caller left pending can run as anybody else.
#pragma once

#include "pg/source/sources.hpp"

namespace ql3::pg {

// A superuser, or a role that can make itself one.
bool is_as_strong_as_superuser(Oid role);

// Does the code of this source belong to a superuser, and was not shipped by an extension?
bool is_for_superusers(const resolved_source& of);

// Why a view or transition may not run for the present caller with the rights of its owner, or nothing. `catalog` is
// the one that `object` is in. What an extension shipped always may.
std::optional<blindness> refuse_code(const source& from, Oid owner, Oid catalog, Oid object);

// While it lives, SET CONSTRAINTS is refused (25001): called by another's code, it would fire the triggers that the
// caller has left pending, with the rights of whose code runs.
class pending_triggers_stay {
 public:
  pending_triggers_stay() noexcept : outer_(std::exchange(present_, true)) {}
  ~pending_triggers_stay() noexcept { present_ = outer_; }
  pending_triggers_stay(const pending_triggers_stay&) = delete;
  pending_triggers_stay& operator=(const pending_triggers_stay&) = delete;
  static bool present() noexcept { return present_; }

 private:
  static inline constinit bool present_ = false;
  bool outer_;
};

// Switches to the owner of a source, in a security-restricted operation, until the caller or the end of the
// subtransaction restores the user id and the settings. Times and dates read the same for every caller. REQUIRES:
// inside a leaf.
void become_source_owner(Oid owner);

// 'kind "job" works for superusers only: public.lost_jobs belongs to postgres'
message_text<512> superusers_only(std::string_view kind, std::string_view schema, std::string_view name, Oid owner);

// Called once from _PG_init.
void watch_rights();

}  // namespace ql3::pg
