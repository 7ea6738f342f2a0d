// A control database for one operator command on a host without a watcher. It is loaded and kept
// current by the watcher's own code, but nothing supervises it.
#pragma once

#include <filesystem>
#include <optional>
#include <vector>

#include "cli/watch/bridge/synchronizer.hpp"
#include "cli/watch/server/private_server.hpp"

namespace ql3::cli::watch {

class TemporaryControl {
 public:
  // Call it from the main thread. Throws StoreError and std::invalid_argument.
  TemporaryControl(const ConnectionOptions& queue, const std::vector<SourceName>& names);

  const PrivateAddress& address() const { return server_.address(); }

 private:
  struct Directory {
    Directory();
    ~Directory();
    Directory(const Directory&) = delete;
    Directory& operator=(const Directory&) = delete;

    std::filesystem::path path;
  };

  Directory directory_;
  PrivateServer server_;
  Findings findings_;
  std::optional<Synchronizer> synchronizer_;
};

}  // namespace ql3::cli::watch
