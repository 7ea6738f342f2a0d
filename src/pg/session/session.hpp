// What every function of ql3 does around its body.
#pragma once

#include "pg/server/statement.hpp"
#include "pg/session/granted_kinds.hpp"
#include "pg/session/transaction.hpp"
#include "pg/table/table.hpp"

namespace ql3::pg {

// Whether a call needs the SQL and the library to be of one version (55000 when they are not).
enum class versions_may { agree, differ };

using pin_when = planner_settings::when;

// Whether a call may write to our tables. One that only reads takes the lock of a reader, for which it waits for nobody
// but who would change the tables themselves; one that writes takes the writer's before it reads, because the other
// way round a REINDEX in between would be a deadlock.
enum class tables_are { written, read };

// Connects to SPI and pins, for the length of the call, the settings under which our plans are made: no caller's
// planner switch may change the shape of a plan, and no lock wait exceeds 1 s (promise 8).
// On an error the (sub)transaction's abort undoes both; so the destructor acts only when the body ended well.
class session {
 public:
  session(versions_may versions, pin_when pinned, tables_are tables);
  ~session() noexcept {
    present_ = outer_;
    if (outer_ == nullptr) leave_call();
  }
  void finish();
  // For the user's transition: keeps our lock timeout and drops our planner settings. Call pin() afterwards, also when
  // the transition raised an error and the call continues. Repeated calls of either do nothing.
  void unpin() { planner_.reset(); }
  void pin() { planner_.set(); }
  // For the rest of the call the server reads and prints every constant as the contract has it (session/contract.hpp),
  // whatever a role's settings say. REQUIRES: after unpin().
  void print_plainly();
  session(const session&) = delete;
  session& operator=(const session&) = delete;

  // The number of calls of ql3 that began in this backend. When it grows while foreign code runs, that code called ql3.
  static std::uint64_t calls() noexcept { return calls_; }

  // The innermost session, and its tables: opened when they are first asked for, in the memory of the session.
  static session& present() noexcept { return *present_; }
  own_table& table(const own_table::description& what);

 private:
  static inline constinit session* present_ = nullptr;
  static inline constinit std::uint64_t calls_ = 0;
  static int begin(versions_may versions);

  session* outer_ = present_;
  int level_;
  planner_settings planner_;
  MemoryContext memory_;
  ResourceOwner owner_ = CurrentResourceOwner;
  own_table tables_[4]{};
  const own_table::description* opened_[4]{};
  LOCKMODE lock_;
};

// A session's memory is freed with it. So its result is a plain value, or is copied to the caller's memory. A type
// without an overload does not compile. That includes Datum, which is unsigned and may be a pointer.
template <class Value>
concept holds_no_address = std::is_same_v<Value, bool> || std::is_signed_v<Value> || std::is_enum_v<Value>;

template <class Value>
Value for_caller(Value value) noexcept {
  static_assert(holds_no_address<Value>, "add an overload of for_caller() that copies what this type points to");
  return value;
}
std::string_view for_caller(std::string_view text);
std::optional<std::string_view> for_caller(std::optional<std::string_view> text);
bounded<std::string_view> for_caller(bounded<std::string_view> texts);

// Runs `body` inside a session. Let it return its result: what it stores in the caller's variables is not copied.
template <class Body>
auto in_session(Body&& body, versions_may versions = versions_may::agree, pin_when pinned = pin_when::at_once,
                tables_are tables = tables_are::written) {
  session opened(versions, pinned, tables);
  auto run = [&] {
    if constexpr (std::is_invocable_v<Body&, session&>) return body(opened);
    else return body();
  };
  if constexpr (std::is_void_v<decltype(run())>) {
    run();
    opened.finish();
  } else {
    auto result = for_caller(run());
    opened.finish();
    return result;
  }
}

// The same for a call that only reads, also on a standby.
template <class Body>
auto in_reading_session(Body&& body) {
  return in_session(std::forward<Body>(body), versions_may::agree, pin_when::at_once, tables_are::read);
}

}  // namespace ql3::pg
