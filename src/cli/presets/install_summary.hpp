// What "ql3 attach" and "ql3 watch" show before they ask.
#pragma once

#include <string>
#include <utility>
#include <vector>

#include "cli/presets/queue.hpp"
#include "client/connection.hpp"

namespace ql3::cli::presets {

class InstallSummary {
 public:
  struct Entry {
    std::string kind;
    std::string title;
    // One short line each. They are left out if several entries do not fit on one screen.
    std::vector<std::string> details;
    std::vector<std::string> notes = {};
  };

  // The queue's settings must be final. The lines of `notes` follow the list of its objects.
  void add_queue(const Queue& queue, const std::string& notes = {});
  void add(Entry entry) { entries_.push_back(std::move(entry)); }
  // Adds to the entry of this kind. Returns false if there is none.
  bool add_detail(const std::string& kind, const std::string& detail);

  // With the question, it has at most 30 lines. `database` is from describe_database().
  std::string text(const std::string& database) const;
  void print(Connection& connection) const;

 private:
  std::vector<Entry> entries_;
};

}  // namespace ql3::cli::presets
