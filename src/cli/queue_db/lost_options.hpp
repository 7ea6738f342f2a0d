// A queue's options are stored in a comment in ql3's schema, which a dump can leave out. The
// defaults could then rerun a job that --on-death fail had protected, so the user must give them
// again.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "cli/presets/queue.hpp"

namespace ql3::cli::watch {

struct LostOptions {
  std::string kind;
  std::string preset;

  static constexpr const char* text =
      "its options are lost, as in a dump without comments or without ql3's schemas";
  std::string fix() const;
};

// `queues` are those that were detected. Every call throws StoreError.
std::vector<LostOptions> find_lost_options(Connection& connection,
                                           std::span<const presets::Queue> queues);

// A schema that had a queue, in a copy that lacks even its kind.
struct UnnamedTrace {
  std::string schema;
  std::string function;  // all that remains, as SQL
};
std::vector<UnnamedTrace> find_unnamed_traces(Connection& connection);

// A table has no alias with its options. So this notes its kind in its own schema, which every dump
// of the table's schema has.
void note_table_kind(Connection& connection, const presets::Queue& queue);
// Returns whether the kind was noted.
bool forget_table_kind(Connection& connection, const std::string& kind);

}  // namespace ql3::cli::watch
