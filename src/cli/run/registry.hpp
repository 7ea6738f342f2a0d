// The wrapper's statements. A database has one table of incarnations for each queue.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/run/launch.hpp"
#include "client/connection.hpp"

namespace ql3::cli::wrapper {

struct IncarnationTable {
  std::string name;  // qualified and quoted for SQL
  bool trusted;      // its owner's functions may run with the worker's privileges
};

enum class Renewed { yes, release_due, ended, missing };

// Every call is one statement without session state, can be repeated, and throws StoreError.
// Thread rule: one thread at a time.
class Registry {
 public:
  explicit Registry(const Launch& launch) : launch_(launch), connection_(launch.database) {}

  std::vector<IncarnationTable> tables();
  // Returns whether this connection passes through a pooler.
  bool enroll(const std::string& table);
  Renewed renew(const std::string& table);
  void record_exit(const std::string& table, int wait_status);
  // Returns the tags that still wait for sessions to end.
  std::vector<std::string> release(const std::string& table);
  void prune(const std::string& table);

  void disconnect() { connection_.drop(); }

 private:
  Result query(const std::string& statement, std::initializer_list<Parameter> parameters);
  Result call(std::string_view table, std::string_view function,
              std::initializer_list<Parameter> parameters);

  const Launch& launch_;
  Connection connection_;
  // Table OIDs. A later change of owners or roles must not stop renewals.
  std::set<std::int64_t> trusted_;
};

}  // namespace ql3::cli::wrapper
