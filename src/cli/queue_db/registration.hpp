// The tables in the queue's database in which watchers keep their shared state. This folder lets a
// command find the control database of a queue that "ql3 watch" supervises.
#pragma once

#include <span>
#include <string>
#include <vector>

#include "client/connection.hpp"

namespace ql3::cli::watch {

// Of the files in sql/. Revision 1 has no shared results or logs. Revision 3 adds no table; it
// lets pg_dump read the tables, and a subscriber receive them. Revision 4 stores each job's fate in
// the history.
inline constexpr int shared_revision = 4;

// The schema, view and transition are quoted for SQL. A kind has only letters, digits and
// underscores.
struct SourceName {
  std::string kind;
  std::string schema;      // the queue's; once it is registered, that of the shared tables
  std::string view;        // with its schema
  std::string transition;  // with its schema
  bool is_preset = false;
  std::string registration = {};  // a UUID, which tells queues of the same kind apart
  std::string owner = {};         // of the shared tables
  int revision = 0;               // of the shared tables
  bool is_damaged = false;        // one of the shared objects is missing, or needs a migration
  bool has_holders = false;       // the view is that of --table, whose records list holders
  bool reads_names = false;       // the view is that of a form without a trigger
  std::string job_table = {};     // quoted; of a preset that is about to be registered
  std::string pulse = {};         // the preset's function, with its schema, if it has one
  std::string is_vacant = {};     // likewise
  std::string few_jobs = {};      // likewise
  std::string intact = {};        // likewise, its check for damage
  std::string view_owner = {};    // when the source was described
  // The preset's table PREFIX_recovery, if the wrappers recover the queue, or are to once it is
  // registered.
  std::string recovery = {};

  bool by_wrappers() const { return !recovery.empty(); }
};

struct RegistrationOptions {
  bool allow_published = false;
  // Replicated tables are moved only on request, because all their writers must be stopped.
  bool must_move = false;
};

// One transaction, which can be repeated. It also upgrades and repairs the shared objects. Throws
// StoreError if the login is too privileged for the source. `registered` are the present sources.
std::string registration_script(Connection& queue, const SourceName& source,
                                std::span<const SourceName> registered,
                                RegistrationOptions options);

// Runs that script.
void register_source(Connection& queue, const SourceName& source,
                     std::span<const SourceName> registered, RegistrationOptions options);

// Whether that script, with `must_move`, would move the shared objects of a registered source to a
// schema of their own.
bool would_move(Connection& queue, const SourceName& source);

// A publication that would send new shared tables to its subscribers, or an empty string.
std::string publication_of_new_tables(Connection& queue, const SourceName& source);

// Only those of owners whose code the login may run. `obstacles` gets the reasons for the others.
std::vector<SourceName> registered_sources(Connection& queue,
                                           std::vector<std::string>* obstacles = nullptr);

// The last source of a schema takes the shared objects with it.
void unregister_source(Connection& queue, const SourceName& source);

// Removes shared objects whose table of sources is missing. Returns whether there were any.
bool remove_abandoned_objects(Connection& queue);

}  // namespace ql3::cli::watch
