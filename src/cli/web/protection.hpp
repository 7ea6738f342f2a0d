// The findings of ql3 doctor on the overview.
#pragma once

#include <mutex>
#include <string>

#include "cli/doctor/doctor.hpp"
#include "cli/web/page.hpp"

namespace ql3::cli::web {

// Thread rule: any thread.
class Protection {
 public:
  // Under ql3 watch, it connects to the database that was typed instead.
  explicit Protection(ConnectionOptions control);

  // The name of the queue's database, also while that is down.
  const std::string& database() const { return database_; }

  void add_to(Page& page);

 private:
  void examine();

  std::mutex mutex_;
  inspect::QueueReader reader_;
  std::string database_;
  doctor::Diagnosis diagnosis_;
  Clock::Time expires_;
};

}  // namespace ql3::cli::web
