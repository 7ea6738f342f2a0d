// A connection to the queue's database. This folder has the parts of "ql3 watch", which supervises
// a queue whose database has no extension. See docs/managed.md.
#pragma once

#include <mutex>
#include <span>
#include <string>

#include "client/database/libpq_connect.hpp"
#include "client/connection.hpp"

namespace ql3::cli::watch {

// Connection::query() sends a single statement, which cannot set its own statement_timeout. Here,
// each call is one transaction with pinned settings and one round trip, also through a pooler.
// Thread rule: any thread.
class Remote {
 public:
  explicit Remote(ConnectionOptions options);

  // Returns the rows of the last SELECT. Throws StoreError, also if the server is read-only.
  Result call(const std::string& statements);

 private:
  Result exchange(const std::string& script);
  void wait_for_result(Clock::Time deadline);

  std::mutex mutex_;
  ConnectionOptions options_;
  LibpqConnection link_{nullptr, PQfinish};
};

std::string array_literal(std::span<const std::string> elements);

// The server's own message, if there is one.
std::string failure_reason(const std::exception& error);

}  // namespace ql3::cli::watch
