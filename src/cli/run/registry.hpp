// The wrapper's statements. A database has one table of incarnations for each queue.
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

#include "cli/run/candidates.hpp"
#include "cli/run/launch.hpp"
#include "cli/run/lease.hpp"
#include "client/connection.hpp"

namespace ql3::cli::wrapper {

struct IncarnationTable {
  std::string name;              // qualified and quoted for SQL
  bool trusted = false;          // its owner's functions may run with the worker's privileges
  bool has_stops = false;        // false for a preset of release 1.1.0
  bool can_presume = false;      // false for one of 1.2.0 too, and for a custom source
  bool is_crowded = false;       // it has far more rows than wrappers leave between two prunings
  bool reads_names = false;      // its source finds QL3_WORKER in the job's row, and needs no tag
  bool notes_shutdowns = false;  // it also takes test connections, and times stalls
  bool stops_fenced_workers = false;
  bool wrappers_can_recover = false;  // they can also report lost candidates
  bool has_quiet_renewal = false;
  bool reports_obstacles = false;  // it reports whether anything recovers its jobs
  bool notes_takers = false;       // it tells cheaply whether a worker has taken a job
  bool notes_leftovers = false;
  bool spares_sessions = false;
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

// What a witness learns in its turn.
struct Turn {
  std::optional<Milliseconds> wait;     // until it should look again, if before its next turn
  bool needs_entry = false;             // a presumption is near, and needs a test connection
  std::vector<std::string> terminated;  // sessions, each as "PID of worker TAG"
};

struct StopRequests {
  std::vector<Lease::Stop> stops;
  bool is_restart = false;  // one of them is that of --restart-stalled
  bool is_suspect = false;  // such a stop may follow if the worker stays idle
};

// The result of a test connection.
enum class Entry { admitted, login_rejected, no_connection };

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

// A session that the worker has opened directly.
struct OwnSession {
  pid_t backend = 0;
  Milliseconds age{};
  bool is_idle = false;
  bool is_tcp = false;  // it comes the same way as the wrapper's, which uses TCP
};

// The arguments of incarnation_children in queues/common/children.sql.
struct ChildReport {
  struct End {
    bool is_session = false;
    pid_t pid = 0;
    Milliseconds age{};
  };

  bool forks = false;
  std::optional<std::vector<pid_t>> alive;
  std::vector<End> ended;
};

// The result of incarnation_recover in queues/common/recovery-check.sql.
struct Check {
  enum class Next : std::uint8_t { done, more, busy };
  enum class Fate : std::uint8_t { requeued, ended, error, left };

  struct Job {
    std::string id;
    Fate fate = Fate::error;
    std::string reason;
    bool is_postponed = false;
  };

  Next next = Next::done;
  std::string kind;
  std::int64_t recovered = 0;
  std::vector<Job> jobs;  // only some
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
  void report_candidates(TableGroup tables, std::span<const LostCandidate> lost);
  bool is_fenced(const std::string& table);
  // The time since the worker last took a job, up to `longest`; zero if it may have one.
  Milliseconds idle_time(TableGroup tables, Milliseconds longest);
  // Checks on the late wrappers.
  Turn witness(TableGroup tables);
  void report_entry(TableGroup tables, Entry entry);
  // An end of the worker up to `until` is a shutdown.
  void report_shutdown(TableGroup tables, Clock::Time until);
  // Returns whether one of the sources can use the ends of sessions.
  bool report_children(TableGroup tables, const ChildReport& report);
  // The command has exited and left processes behind. `stays`: the wrapper keeps watching them.
  void report_leftovers(const IncarnationTable& table, int wait_status, bool stays);
  std::vector<OwnSession> own_sessions();
  // The sessions with an ended worker's tag that a live process of this host has open.
  std::vector<pid_t> sessions_of_others(const Incarnation& ended);
  // No release terminates them.
  void spare(const IncarnationTable& table, const Incarnation& ended,
             std::span<const pid_t> sessions);
  void record_exit(const std::string& table, const Incarnation& incarnation, int wait_status);
  // Whether the table has the incarnation, or a job names it. Records its exit in the first case.
  bool knows_ended(const std::string& table, const Incarnation& incarnation, int wait_status);
  // Returns the tags that still wait for sessions to end.
  std::vector<std::string> release(const std::string& table);
  void prune(const std::string& table);
  virtual TaggedSessions sessions();
  bool has_job(const std::string& table);
  // Also true for a job whose source names another of its holders or none, and while one of the
  // `busy` sessions could take a job.
  bool may_hold_job(const IncarnationTable& table, std::span<const pid_t> busy);
  // The active tagged sessions whose statement or transaction is older than this.
  std::vector<pid_t> busy_sessions(Milliseconds longer_than);
  // Whether the server sees this process's own socket, and not that of a proxy.
  virtual bool is_unproxied();

  // The rest are in registry_recovery.cpp.
  // Whether the worker has taken a job in this queue. From then on, tables() lists it first.
  bool find_use(const IncarnationTable& table);
  // The tables in which this wrapper has got the turn to recover jobs.
  std::vector<std::string> offer_recovery(TableGroup tables);
  Check recover(const std::string& table);
  void report_failed_check(const std::string& table, const std::string& cause);
  // Why nothing recovers the jobs, or an empty string.
  std::string recovery_obstacle(const std::string& table);
  // The time until the first presumption that a running job awaits.
  std::optional<Milliseconds> awaited_presumption(const std::string& table);

  // Grows whenever the connection may have been lost.
  int breaks() const { return breaks_; }
  // Whether the last statement's commit did not get the confirmation of a synchronous standby.
  bool missed_standby() const { return missed_standby_; }
  void disconnect();

 private:
  // The rest of a SELECT with three text columns, given the start of the table's function names.
  using Branch = std::function<std::string(const IncarnationTable&, std::string_view)>;

  Result query(const std::string& statement, std::initializer_list<Parameter> parameters);
  Result call(std::string_view table, std::string_view function,
              std::initializer_list<Parameter> parameters);
  // The rows begin with the table's position. One more row has -1 and the text of `extra`.
  Result call_each(TableGroup tables, const Branch& branch, bool is_durable,
                   std::string_view extra = "NULL");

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
