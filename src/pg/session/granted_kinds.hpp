// For which kinds a role has a profile, by ql3.granted_profiles. A role neither sees nor judges rows of other kinds. It
// is refused before anything is locked or read, so "not there" and "not yours" are one answer.
#pragma once

#include "pg/server/boundary.hpp"

namespace ql3::pg {

enum profile_bit : unsigned {
  runtime = 1,
  observer = 2,
  operators = 4,
  any_profile = runtime | observer | operators,
  backup = 8
};  // reads tables, and calls and sees nothing

// The kinds for which the present user has one of `profiles`, itself or through a role whose privileges it has. The
// extension's owner and superusers have every kind; who has EXECUTE without a record has none. Read anew each time, as
// committed now: a revoke counts from its commit on, in any isolation level.
class granted_kinds {
 public:
  explicit granted_kinds(unsigned profiles);

  bool every() const noexcept { return every_; }
  bool any() const noexcept { return every_ || count_ > 0; }
  bool has(std::string_view kind) const;
  // Has it this kind and no other?
  bool only(std::string_view kind) const;
  // 42501 without the kind.
  void require(std::string_view kind) const;
  // 42501 without any.
  void require_some() const;
  // 42501 if the grant is limited to some kinds, or missing.
  void require_every() const;

 private:
  unsigned profiles_;
  bool every_ = false;
  int count_ = 0;
  Datum* kinds_ = nullptr;  // text, in the memory of the call
};

inline void require_kind(unsigned profiles, std::string_view kind) { granted_kinds(profiles).require(kind); }

// The same for everything that a page names.
template <class Targets>
void require_kinds(unsigned profiles, const Targets& targets) {
  granted_kinds const mine(profiles);
  for (const auto& each : targets) mine.require(each.kind);
}

// runtime, observer, operator or backup; 22023 for another word.
unsigned profile_of(std::string_view word);

}  // namespace ql3::pg
