#include "cli/run/children.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdlib>

#include <unistd.h>

namespace ql3::cli::wrapper {

namespace {

// A process between its fork and its exec looks like a pool's child.
constexpr auto pool_child_age_min = std::chrono::seconds(1);
// While the database is away. The jobs of the processes beyond this become unknown.
constexpr std::size_t child_exits_max = 4096;

ProcessKey key_of(const ProcessEntry& entry) { return {std::stoi(entry.name), entry.started}; }

// With hidepid, the entry of a process that has changed its user disappears too.
bool has_ended(const ProcessKey& process) {
  const std::optional<ProcessEntry> entry = read_proc_entry(std::to_string(process.first));
  if (entry) return entry->ended || entry->started != process.second;
  return kill(process.first, 0) != 0 && errno == ESRCH;
}

bool is_private_socket(const OpenSocket& socket) { return socket.is_local && !socket.is_stdio; }

std::set<int> wrappers_remote_ports() {
  return remote_ports("self", open_sockets("self").value_or(std::vector<OpenSocket>()));
}

// The port tells a database connection from a download by git or ffmpeg. A worker may use a pooler
// that the wrapper does not.
bool uses_database_port(const std::string& process, const std::vector<OpenSocket>& sockets) {
  const std::set<int> ports = remote_ports(process, sockets);
  if (ports.empty()) return false;
  std::set<int> database_ports = wrappers_remote_ports();
  database_ports.insert({5432, 6432, 6543});  // PostgreSQL, PgBouncer and Supavisor
  const char* const variable = std::getenv("DATABASE_URL");
  const std::string url = variable == nullptr ? "" : variable;
  return std::ranges::any_of(ports, [&](int port) {
    return database_ports.contains(port) || url.contains(':' + std::to_string(port) + '/');
  });
}

// A socket that listens or was accepted, as supervisord's, has a path in this list. A client's has
// none.
bool has_unix_client(const std::string& process, const std::vector<OpenSocket>& sockets) {
  const std::string list = proc_entry_file(process, "net/unix").value_or("");
  return std::ranges::any_of(sockets, [&](const OpenSocket& socket) {
    return is_private_socket(socket) && list.contains(' ' + std::to_string(socket.inode) + '\n');
  });
}

// The workers that a process manager starts are recognized by their database connections.
bool may_use_database(const std::string& process) {
  const auto sockets = open_sockets(process);
  return !sockets || std::ranges::any_of(*sockets, is_private_socket) ||
         uses_database_port(process, *sockets);
}

}  // namespace

bool has_database_socket(const std::string& process, const std::vector<OpenSocket>& sockets) {
  return uses_database_port(process, sockets) ||
         (std::ranges::any_of(sockets, is_private_socket) && wrappers_remote_ports().empty() &&
          has_unix_client(process, sockets));
}

bool Children::can_see() { return own_proc_entry() == std::to_string(getpid()); }

void Children::scan() {
  const Clock::Time now = BootClock::now();
  // The ends come first, so that the orphans that they have left are among the processes read next.
  drop_ended();
  const std::vector<ProcessEntry> tree = sampled_descendant_entries();
  for (const ProcessEntry& entry : tree) {
    if (!entry.ended && !living_.contains(key_of(entry))) adopt(entry, now);
  }
  for (const ProcessEntry& entry : tree) classify(entry, now);
  pool_can_hold_jobs_ =
      pool_can_hold_jobs_ || std::ranges::any_of(living_, [&](const auto& each) {
        return each.second.is_pooled && (is_copy_of_worker(each.second) ||
                                         may_use_database(std::to_string(each.first.first)));
      });
  confirm_exits();
  scanned_at_ = now;
}

void Children::drop_ended() {
  std::erase_if(living_, [&](const auto& each) {
    if (!has_ended(each.first)) return false;
    unconfirmed_.push_back({each.first, BootClock::now()});
    return true;
  });
}

void Children::adopt(const ProcessEntry& entry, Clock::Time now) {
  Child child;
  child.parent = std::stoi(entry.parent);
  child.born_after = scanned_at_;
  child.seen_since = now;
  const auto parent = living_.lower_bound({child.parent, 0});
  if (parent != living_.end() && parent->first.first == child.parent) {
    child.ancestors = parent->second.ancestors;
    child.ancestors.insert(child.parent);
  } else {
    // An orphan may come from any process that has just ended.
    for (const ChildExit& exit : unconfirmed_) child.ancestors.insert(exit.process.first);
  }
  // A job in a sandbox, such as bubblewrap's, names a PID that means another process out here.
  if (const auto inner = nested_pid(entry.name)) ambiguous_.insert(*inner);
  living_.emplace(key_of(entry), std::move(child));
}

void Children::classify(const ProcessEntry& entry, Clock::Time now) {
  const auto found = living_.find(key_of(entry));
  if (found == living_.end() || found->second.is_pooled) return;
  Child& child = found->second;
  if (child.parent == getpid() || now - child.seen_since < pool_child_age_min) return;
  child.program = proc_entry_link(entry.name, "exe");
  const auto is_twin = [&](const auto& other) {
    return other.first != found->first && other.second.parent == child.parent &&
           other.second.program == child.program && !child.program.empty();
  };
  child.is_pooled = entry.forked || std::ranges::any_of(living_, is_twin);
  forks_ = forks_ || child.is_pooled;
}

// A child of Celery or of a shell script may get its job through a pipe. It runs the program of the
// process that took the job, which is the wrapper's command or has a database connection. Erlang's
// resolver inet_gethost forks too, and does neither.
bool Children::is_copy_of_worker(const Child& child) const {
  for (const auto& [key, other] : living_) {
    if (!child.ancestors.contains(key.first)) continue;
    const std::string name = std::to_string(key.first);
    if (proc_entry_link(name, "exe") != child.program) continue;
    if (other.parent == getpid() || may_use_database(name)) return true;
  }
  return false;
}

// An exit waits for one more scan, because a scan can miss an orphan that is being moved.
void Children::confirm_exits() {
  std::set<pid_t> survived;
  for (const auto& [key, child] : living_) {
    survived.insert(child.ancestors.begin(), child.ancestors.end());
  }
  // Resque forks for each job, and that process carries on if its parent is killed.
  std::erase_if(unconfirmed_, [&](const ChildExit& exit) {
    if (exit.seen_at > previous_scan_end_ || survived.contains(exit.process.first)) return false;
    if (!ambiguous_.contains(exit.process.first)) exits_.push_back(exit);
    return true;
  });
  previous_scan_end_ = BootClock::now();
  for (std::vector<ChildExit>* const list : {&unconfirmed_, &exits_}) {
    if (list->size() > child_exits_max) list->erase(list->begin(), list->end() - child_exits_max);
  }
}

}  // namespace ql3::cli::wrapper
