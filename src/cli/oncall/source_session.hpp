// A connection to the command's database, for the actions that call a preset without the extension.
#pragma once

#include <string>

#include "cli/queue_db/registration.hpp"

namespace ql3::cli::oncall {

// Every call throws StoreError.
class SourceSession {
 public:
  explicit SourceSession(const std::string& kind);

  const watch::SourceName& source() const { return source_; }
  // Runs the script in one transaction, as the source's owner, and returns its one value.
  std::string call(const std::string& script);

 private:
  Connection queue_;
  watch::SourceName source_;
};

}  // namespace ql3::cli::oncall
