// Finds and starts the PostgreSQL programs of the private server.
#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include <sys/types.h>

namespace ql3::cli::watch {

struct ServerAccount {
  uid_t user;
  gid_t group;
};

// The current user. PostgreSQL rejects root, which uses the account ql3, or else nobody.
ServerAccount server_account();

// The directory of a postgres that has the extension, of this major version if possible.
std::filesystem::path find_server_programs(const std::string& major);

// initdb fails for a user ID without a passwd entry, as OpenShift assigns them. For such a user,
// this writes an entry into `state` and returns the variables that make nss_wrapper serve it to
// the programs in `bin`.
std::vector<std::string> passwd_substitute(const std::filesystem::path& bin,
                                           const std::filesystem::path& state);

// Starts a child in a new session with a clean environment. It gets SIGINT, a fast shutdown, when
// the calling thread ends. `input` and `output` become its standard streams.
pid_t start_server_program(std::vector<std::string> command, int input, int output,
                           std::vector<std::string> variables = {});

}  // namespace ql3::cli::watch
