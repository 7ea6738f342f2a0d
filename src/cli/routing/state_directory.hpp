// Where the private server of a queue's database keeps its files, and how to reach it.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "client/base/process.hpp"

namespace ql3::cli::watch {

// A subdirectory of `base` that depends only on the host, port and database of the connection
// string. An empty `base` selects the default.
std::filesystem::path state_directory(const std::string& base, const std::string& queue_dsn);

// The user that libpq would connect as. Empty if a service file decides that.
std::string login_of(const std::string& dsn);

// The socket is reached through an open directory, so its path is never too long.
class PrivateAddress {
 public:
  explicit PrivateAddress(const std::filesystem::path& state);

  bool is_listening() const;
  // Valid in this process while this object lives. libpq's environment does not affect it.
  std::string dsn(const std::string& role = "ql3_watch") const;
  // The same for an operator, who has the watcher's privileges and is audited as `login`. Creates
  // that role, and throws StoreError.
  std::string operator_dsn(const std::string& login) const;

 private:
  Descriptor directory_;
};

}  // namespace ql3::cli::watch
