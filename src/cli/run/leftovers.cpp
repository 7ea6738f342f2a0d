#include "cli/run/leftovers.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "cli/run/children.hpp"
#include "cli/run/processes.hpp"

namespace ql3::cli::wrapper {

void Leftovers::note_sockets_of(pid_t command) {
  const std::string name = std::to_string(command);
  const auto sockets = open_sockets(name).value_or(std::vector<OpenSocket>());
  if (!has_database_socket(name, sockets)) return;
  for (const OpenSocket& socket : sockets) command_sockets_.insert(socket.inode);
}

// A pooler can hide the tag, and a process can hide its sockets, so either sign counts. But a
// connection that a forked child has only inherited from the command shows nothing, or each idle
// pool of Python would be a worker. Its session stays open too.
bool Leftovers::has_worker(bool has_tagged_session) const {
  const auto is_inherited = [this](const OpenSocket& socket) {
    return command_sockets_.contains(socket.inode);
  };
  const auto may_be_worker = [&](const ProcessEntry& process) {
    if (process.ended) return false;
    if (heirs_.includes(process.name)) return true;
    auto sockets = open_sockets(process.name);
    if (!sockets) return has_tagged_session;
    std::erase_if(*sockets, is_inherited);
    return has_database_socket(process.name, *sockets);
  };
  return (has_tagged_session && command_sockets_.empty()) ||
         std::ranges::any_of(descendant_proc_entries(), may_be_worker);
}

}  // namespace ql3::cli::wrapper
