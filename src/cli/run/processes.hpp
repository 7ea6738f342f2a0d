// Reads the processes in /proc. They are named by their directories there, because /proc may
// belong to an outer PID namespace.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace ql3::cli::wrapper {

struct ProcessEntry {
  std::string name;
  std::string parent;
  std::uint64_t started = 0;  // in clock ticks since the boot
  bool ended = false;         // a zombie without threads
  bool forked = false;        // it has not executed a program since its fork
};

// Empty if /proc is not mounted.
std::string own_proc_entry();

// Nothing if the process is gone or hidden.
std::optional<ProcessEntry> read_proc_entry(const std::string& name);
std::vector<ProcessEntry> all_proc_entries();
// Parents come before their children.
std::vector<ProcessEntry> descendant_proc_entries();
// The same at a cost that does not grow with the host's other processes. It may miss a process
// whose sibling is just ending.
std::vector<ProcessEntry> sampled_descendant_entries();

// The file /proc/NAME/FILE, or nothing if it cannot be read.
std::optional<std::string> proc_entry_file(const std::string& name, std::string_view file);
// The first number on a line of /proc/NAME/status, such as "SigIgn".
std::optional<std::uint64_t> proc_status_number(const std::string& name, std::string_view label,
                                                int base = 10);
// The target of the link /proc/NAME/LINK, or an empty string.
std::string proc_entry_link(const std::string& name, std::string_view link);
// The process's own PID, if it is in a PID namespace below that of /proc.
std::optional<int> nested_pid(const std::string& name);

struct OpenSocket {
  std::uint64_t inode = 0;
  bool is_local = false;  // certainly a Unix socket
  bool is_stdio = false;  // libuv connects a subprocess's standard streams with sockets
};
// Nothing if the process hides its descriptors. One that is gone has none.
std::optional<std::vector<OpenSocket>> open_sockets(const std::string& name);
// The remote ports of those that are TCP connections.
std::set<int> remote_ports(const std::string& name, const std::vector<OpenSocket>& sockets);
// The local ports of the established TCP connections in this network namespace.
std::set<int> connected_local_ports();

}  // namespace ql3::cli::wrapper
