// The wrapper's statements. A database has one table of incarnations for each queue.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "cli/run/launch.hpp"
#include "cli/run/lease.hpp"
#include "client/connection.hpp"

namespace ql3::cli::wrapper {

struct IncarnationTable {
  std::string name;  // qualified and quoted for SQL
  bool trusted;      // its owner's functions may run with the worker's privileges
  bool has_stops;    // false for a preset of release 1.1.0
};

enum class Renewed { yes, release_due, ended, missing };

// How the wrapper's own connection reaches the server.
enum class Route {
  direct,
  pooled,
  renamed  // through a pooler that replaces application_name, as Supavisor does
};

// Which sessions exist.
struct TaggedSessions {
  bool tagged;         // with the tag, the wrapper's role and its database
  bool other_address;  // such a session, from another address and without a pooler's suffix
  bool other_login;    // with the tag, but another role or database
  bool untagged;       // one that may be the worker's: same role and address, and started later
  std::string untagged_name;  // the application_name of such a session
};

// Every call is one statement without session state, can be repeated, and throws StoreError.
// Thread rule: one thread at a time.
class Registry {
 public:
  explicit Registry(const Launch& launch) : launch_(launch), connection_(launch.database) {}

  std::vector<IncarnationTable> tables();
  Route enroll(const std::string& table, const Incarnation& incarnation);
  Renewed renew(const std::string& table, bool will_freeze);
  // Accepts a request to stop the worker. `stopping`: the wrapper has already accepted one.
  std::optional<Lease::Stop> take_stop(const std::string& table, bool stopping);
  void record_exit(const std::string& table, const Incarnation& incarnation, int wait_status);
  // Returns the tags that still wait for sessions to end.
  std::vector<std::string> release(const std::string& table);
  void prune(const std::string& table);
  TaggedSessions sessions();
  bool has_job(const std::string& table);

  void disconnect() { connection_.drop(); }

 private:
  Result query(const std::string& statement, std::initializer_list<Parameter> parameters);
  Result call(std::string_view table, std::string_view function,
              std::initializer_list<Parameter> parameters);

  const Launch& launch_;
  Connection connection_;
  // Table OIDs. A later change of owners, roles or the schema's name must not stop renewals.
  std::set<std::int64_t> trusted_;
};

}  // namespace ql3::cli::wrapper
