// The wrapper's connection, and its worker's row in the tables of incarnations. A database has one
// table of incarnations for each queue.
#pragma once

#include <cstdint>
#include <functional>
#include <initializer_list>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "cli/run/launch.hpp"
#include "cli/run/lease.hpp"
#include "client/connection.hpp"

namespace ql3::cli::wrapper {

struct IncarnationTable {
  std::string name;      // qualified and quoted for SQL
  bool trusted = false;  // its owner's functions may run with the worker's privileges
  bool is_preset =
      false;  // of this release or the last; any other has only queues/common/leases.sql
  bool is_outdated = false;      // an older preset, which is served like a custom source
  bool is_crowded = false;       // it has far more rows than wrappers leave between two prunings
  bool reads_names = false;      // its source finds QL3_WORKER in the job's row, and needs no tag
  bool spares_sessions = false;  // ql3 setup does not add that function to a custom source
  std::string queue_schema = {};
};

// Tables that are served in one transaction.
using TableGroup = std::span<const IncarnationTable>;

// What a renewal tells the database.
struct RenewalTerms {
  bool will_freeze = false;
  // The commit waits for the synchronous standby, and fails without its confirmation.
  bool is_durable = false;
  Milliseconds presume_after{0};  // zero: never
  bool end_is_sign = false;  // the end of the wrapper's session would show that its container ended
  bool tag_seen = false;
  bool reconnected = false;
};

enum class Renewed { yes, release_due, ended, forfeited, missing };

struct Renewal {
  Renewed result = Renewed::missing;
  bool is_witness = false;    // it is this wrapper's turn to check on the others
  bool is_check_due = false;  // the wrappers recover the queue, and may have work to do
  bool is_quiet = false;      // no request to stop the worker is waiting
};

struct StopRequests {
  std::vector<Lease::Stop> stops;
  bool is_restart = false;  // one of them is that of --restart-stalled
  bool is_suspect = false;  // such a stop may follow if the worker stays idle
};

// How the wrapper's own connection reaches the server.
enum class Route {
  direct,
  pooled,
  prefixed,  // through Supavisor in session mode, which passes the name on
  renamed    // through a pooler that replaces application_name, as its transaction mode does
};

// Which sessions exist.
struct TaggedSessions {
  bool tagged;         // with the tag, the wrapper's role and its database
  bool other_address;  // such a session, from another address and without a pooler's suffix
  bool other_login;    // with the tag, but another role or database
  bool untagged;       // one that may be the worker's: same role and address, and started later
  std::string untagged_name;  // the application_name of such a session
  bool suffixed;              // a tagged one whose name a pooler cannot have left to another client
  bool lasting;               // a tagged one from the wrapper's address, older than a second
};

// Every call is one statement without session state, can be repeated, and throws StoreError.
// Only a durable renewal waits for a synchronous standby.
// Thread rule: one thread at a time.
class Registry {
 public:
  explicit Registry(const Launch& launch);
  virtual ~Registry() = default;

  virtual std::vector<IncarnationTable> tables();
  // Whether a renewal has shown that tables() would now return something else.
  bool have_tables_changed() const { return seen_catalog_ != listed_catalog_; }
  virtual Route enroll(const std::string& table, const Incarnation& incarnation);
  // One for each table, in order.
  virtual std::vector<Renewal> renew(TableGroup tables, const RenewalTerms& terms);
  // See queues/common/renewal.sql. For each table that gets false, renew() must follow.
  std::vector<bool> renew_quietly(TableGroup tables, const RenewalTerms& terms);
  // Accepts the requests to stop the worker. `stopping`: the wrapper has already accepted one.
  void take_stops(TableGroup tables, bool stopping, Milliseconds idle_for, StopRequests& into);
  // An end of the worker up to `until` is a shutdown.
  void report_shutdown(TableGroup tables, Clock::Time until);
  // The command has exited and left processes behind. `stays`: the wrapper keeps watching them.
  void report_leftovers(const IncarnationTable& table, int wait_status, bool stays);
  void record_exit(const std::string& table, const Incarnation& incarnation, int wait_status);
  // Whether the table has the incarnation, or a job names it. Records its exit in the first case.
  bool knows_ended(const std::string& table, const Incarnation& incarnation, int wait_status);
  // Returns the tags that still wait for sessions to end.
  std::vector<std::string> release(const std::string& table);
  void prune(const std::string& table);
  virtual TaggedSessions sessions();
  bool has_job(const std::string& table);
  // Whether the server sees this process's own socket, and not that of a proxy.
  virtual bool is_unproxied();
  // Whether the worker has taken a job in this queue. From then on, tables() lists it first.
  bool find_use(const IncarnationTable& table);
  // Why nothing recovers the jobs, or an empty string.
  std::string recovery_obstacle(const std::string& table);

  // For the calls that only one of the wrapper's duties makes.
  const std::string& tag() const { return launch_.self.tag; }
  Connection& connection() { return connection_; }
  // The rest of a SELECT with three text columns, given the start of the table's function names.
  using Branch = std::function<std::string(const IncarnationTable&, std::string_view)>;
  Result query(const std::string& statement, std::initializer_list<Parameter> parameters);
  Result call(std::string_view table, std::string_view function,
              std::initializer_list<Parameter> parameters);
  // The rows begin with the table's position. One more row has -1 and the text of `extra`.
  Result call_each(TableGroup tables, const Branch& branch, bool is_durable,
                   std::string_view extra = "NULL");

  // Grows whenever the connection may have been lost.
  int breaks() const { return breaks_; }
  // Whether the last statement's commit did not get the confirmation of a synchronous standby.
  bool missed_standby() const { return missed_standby_; }
  void disconnect();

 private:
  const Launch& launch_;
  bool missed_standby_ = false;
  Connection connection_;
  int breaks_ = 0;
  // Table OIDs. A later change of owners, roles or the schema's name must not stop renewals.
  std::set<std::int64_t> trusted_;
  std::set<std::string> used_;  // table names
  std::string listed_catalog_;
  std::string seen_catalog_;
};

}  // namespace ql3::cli::wrapper
