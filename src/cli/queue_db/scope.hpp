// The role and the objects of one call to the queue's database.
#pragma once

#include <string>
#include <vector>

#include "cli/queue_db/registration.hpp"

namespace ql3::cli::watch {

// A watcher outlives a detach, after which another role may create objects of the same names. So
// each call first checks the owner of one relation from each set that a detach drops together.
class Scope {
 public:
  // A call that uses only built-in objects.
  Scope() = default;
  // One that may use the source's own objects and the shared tables.
  Scope(const SourceName& source);
  // One that uses only the shared tables, and must work while the source is damaged.
  static Scope shared(const SourceName& source);

  // Adds the objects of a source that has the same owner.
  void add(const SourceName& source) { require(source.view, source.view_owner); }

  // The statements that set the role and check the owners.
  std::string script() const;
  // Returns a relation that has another owner now, and that owner. It needs no privilege.
  std::string new_owner_query() const;

 private:
  void require(const std::string& relation, const std::string& owner);

  std::string role_;
  std::string remedy_;
  std::vector<std::string> relations_;
  std::vector<std::string> owners_;
};

}  // namespace ql3::cli::watch
