// The one exception of everything that talks to the control database.
#pragma once

#include <exception>
#include <string>
#include <string_view>

#include "client/export.hpp"

namespace ql3 {

// Stable: a code never changes its meaning, and to_text(code) never changes its word.
enum class StoreCode {
  unreachable,        // the connection failed, so nothing was sent
  lost_reply,         // no response arrived, so the statement may or may not have run
  read_only,          // a standby, or a primary that turned read-only (25006 from ql3 itself)
  shutting_down,      // the server is stopping or starting (57P01 57P02 57P03 57P05)
  exhausted,          // out of disk space, memory or connections (53xxx)
  locked,             // a lock wait timed out (55P03)
  conflict,           // serialization failure or deadlock (40xxx)
  cancelled,          // the statement was cancelled or timed out at the server (57014 25P04)
  not_ready,          // the extension is not installed here, or too old (3F000 42883 42P01)
  denied,             // a privilege is missing, or authentication failed (42501 28xxx)
  unknown_kind,       // no source of this kind is attached (42704)
  not_possible,       // the object is not in the required state (55000 55006)
  wrong_transaction,  // wrong isolation level or transaction state (25xxx 0A000)
  bad_text,           // the database encoding cannot store a value (22021 22P05)
  invalid,            // an argument was rejected (other 22xxx 42xxx 54xxx)
  malformed,          // the response has an unexpected format
  failed              // any other error
};

QL3_API std::string_view to_text(StoreCode code) noexcept;
QL3_API bool is_retryable(StoreCode code) noexcept;
QL3_API StoreCode code_of_sqlstate(std::string_view sqlstate) noexcept;

// What the server said, for a person at a terminal. It may name the caller's own objects, so it is
// kept apart from what(): services print what() alone.
struct ServerText {
  std::string message;
  std::string detail;
  std::string hint;
};

// what() is made of the code, a fixed phrase and the SQLSTATE: it never has SQL, a host, a user's
// data or a secret in it.
class QL3_API StoreError : public std::exception {
 public:
  // For what the client finds out itself; `phrase` is fixed text.
  StoreError(StoreCode code, std::string_view phrase);
  StoreError(StoreCode code, std::string_view phrase, std::string_view word);
  // For an error the server reported. `word` is what ql3 names its own state with, empty in all
  // other errors: a 25006 without it is somebody else's, and says nothing about this server.
  StoreError(std::string_view sqlstate, ServerText text, std::string_view word = {});

  StoreCode code() const noexcept { return code_; }
  // Five characters, or empty when no server spoke.
  const std::string& sqlstate() const noexcept { return sqlstate_; }
  // The same call may succeed later, on a fresh connection, and repeating it is safe.
  bool retryable() const noexcept { return is_retryable(code_); }
  // The statement may have been done although no answer came.
  bool in_doubt() const noexcept { return code_ == StoreCode::lost_reply; }
  const ServerText& server() const noexcept { return server_; }
  // paused, no_transition, read_only: the state that ql3 itself refuses for. Without a SQLSTATE,
  // the cause if it is known: timeout, credentials, host_rule or certificate.
  const std::string& word() const noexcept { return word_; }
  const char* what() const noexcept override { return what_.c_str(); }

  // For a program that uses several servers: begins what() and the server's message with this name.
  void name_origin(std::string_view server);
  bool names_origin() const noexcept;

 private:
  StoreCode code_;
  std::string sqlstate_;
  ServerText server_;
  std::string word_;
  std::string what_;
};

}  // namespace ql3
