// Reads processes and namespaces from /proc.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "client/evidence/process/facts.hpp"

namespace ql3 {

// As gethostname() returns it.
std::string read_host_name();

// Where this process runs. `pid_namespace` is empty if /proc belongs to another namespace.
ProcessPlace read_process_place();

struct ProcessLookup {
  std::optional<LiveProcess> process;  // empty for a zombie, too
  bool hidden = false;                 // the process exists but cannot be read
};

ProcessLookup read_process(std::int64_t pid);

// Whether a cgroup freezer holds the process, as after `docker pause`. Its state does not show
// that.
bool is_frozen_by_cgroup(std::int64_t pid);

// Empty without the privilege to inspect the process.
std::string read_pid_namespace(std::int64_t pid);

// The processes in namespaces below this one.
struct ContainerPids {
  // From the PID that a process knows itself by to its PID here.
  std::multimap<std::int64_t, std::int64_t> pids;
  bool complete = true;

  // The NSpid line of every process, which never changes. The key is the PID with the inode number
  // and time of its /proc directory, because a process that reuses a PID gets a new inode.
  using ProcessKey = std::tuple<std::string, std::uint64_t, std::int64_t>;
  std::map<ProcessKey, std::vector<std::int64_t>> namespace_pids;
};

// Lists /proc on every call, but reads the status only of processes that are not in `previous`.
ContainerPids read_container_pids(const ContainerPids& previous);

}  // namespace ql3
